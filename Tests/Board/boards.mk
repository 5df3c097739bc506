# The package on booted boards. Part of the Makefile.

.PHONY: board-kernel test-boards board test-pi

TREE_PACKAGES  := mmdebstrap debian-archive-keyring
PI_PACKAGES    := $(TREE_PACKAGES) qemu-system-arm qemu-user-static device-tree-compiler kmod cpio xz-utils diod e2fsprogs iproute2 \
    mosquitto mosquitto-clients python3

BOARDS = $(SUDO) env COVEY_LAB_KERNEL="$(CACHE)/uml-board/linux" COVEY_BOARD_CACHE="$(CACHE)/board" \
    COVEY_LAB_PYTHON="$(CACHE)/python/bin/python"

board-kernel: setup-test
	$(call apt_install,$(TREE_PACKAGES))
	MAKEFLAGS= Tests/Lab/build-uml-kernel.sh "$(CACHE)/uml-board" Tests/Board/kernel.config

# Two scenarios of `make board`, with the program of the tests.
test-boards: test-program board-kernel
	printf '%s\n' power-cut outputs | xargs -n 1 -P $(JOBS) $(BOARDS) Tests/Board/run.sh "$(TESTED)/covey" $(BUILD)/board-logs

# Debian 13 with systemd in user-mode Linux. The power is cut CUTS times. With EARLIER, the package of an earlier version, a board with
# Debian 12 is upgraded from it to PACKAGE and back.
PACKAGE ?=
EARLIER ?=
CUTS    ?= 20
board: board-kernel lab-python $(if $(PACKAGE),,deb)
	@package=$$(realpath $(or $(PACKAGE),$(BUILD)/covey_*_amd64.deb)) && \
	    $(BOARDS) COVEY_BOARD_CUTS=$(CUTS) Tests/Board/run.sh "$$package" $(BUILD)/board-logs \
	        first-reading three-commands own-broker power-cut outputs sandbox drivers adapters clock-1970 full-disk cluster site relays survivor \
	        left-alone unattended broker-repair later-years crashes-and-backup crowd && \
	    if [ -n "$(EARLIER)" ]; then \
	        $(BOARDS) COVEY_BOARD_SUITE=bookworm COVEY_BOARD_LATER="$$package" Tests/Board/run.sh "$(EARLIER)" $(BUILD)/board-logs upgrade && \
	        $(BOARDS) COVEY_BOARD_LATER="$$package" Tests/Board/run.sh "$(EARLIER)" $(BUILD)/board-logs site-upgrade heater-upgrade; fi

# The package for arm64 on two emulated boards.
test-pi:
	$(call apt_install,$(PI_PACKAGES))
	$(if $(PACKAGE),,$(MAKE) arm64 && $(MAKE) deb)
	package=$$(realpath $(or $(PACKAGE),$(BUILD)/covey_*_arm64.deb)) && \
	    $(BOARDS) COVEY_BOARD_MACHINE=virt Tests/Board/run.sh "$$package" $(BUILD)/pi-logs three-commands upload power-cut && \
	    $(BOARDS) COVEY_BOARD_MACHINE=raspi3b Tests/Board/run.sh "$$package" $(BUILD)/pi-logs thermostat
