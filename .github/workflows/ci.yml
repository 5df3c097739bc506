name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  gate:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    container:
      image: swift:6.3-bookworm
      # The system tests make namespaces, and mount loop devices that appear only in the host's /dev.
      options: --privileged --init --volume /dev:/dev
    steps:
      - uses: actions/checkout@v4
      - name: Prepare the container
        run: |
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
          Deploy/install-packages.sh make
      - run: .ci/run

  # Its compiler is the oldest Swift that Covey supports, so this build can break alone.
  arm64:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    container:
      image: swift:6.3-bookworm
      # The compiler runs in a chroot with mounts of its own.
      options: --privileged --init
    steps:
      - uses: actions/checkout@v4
      - name: Prepare the container
        run: |
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
          Deploy/install-packages.sh make
      - run: make arm64
