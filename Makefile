# The everyday targets. `make help` lists all, and the files at the end have the others. Every target installs what it needs.
SHELL       := /bin/bash
.SHELLFLAGS := -o pipefail -c
SWIFT       ?= swift
SUDO        := $(shell [ "$$(id -u)" = 0 ] || echo sudo)
JOBS        := $(shell nproc)
BUILD       := .build
# Outside of the checkout, so that the next clone finds it.
CACHE       ?= $(or $(XDG_CACHE_HOME),$(HOME)/.cache)/covey
RUNNER      := python3 -B Tests/Runner/run.py
export PYTHONPATH := $(CURDIR)/Tests/Scripts/Support
# For `covey version`.
export COVEY_COMMIT := $(or $(COVEY_COMMIT),$(shell git describe --always --dirty --abbrev=8 --exclude='*' 2>/dev/null))

BUILD_PACKAGES := build-essential libmosquitto-dev mosquitto-dev libsqlite3-dev libtomlplusplus-dev zlib1g-dev libavahi-client-dev libssl-dev \
    libcurl4-openssl-dev libpq-dev librdkafka-dev libsystemd-dev libqrencode-dev tzdata python3
RUN_PACKAGES   := mosquitto
# The program openssl makes the certificates of unit tests.
PORTABLE_PACKAGES := $(RUN_PACKAGES) openssl
LINT_PACKAGES  := cppcheck shellcheck mypy eslint node-typescript python3-venv

.PHONY: help setup-build setup-run setup-portable build run test test-only format lint lint-scripts reference clean

define HELP
Everyday:
  make run               the main job on this machine: three gateways, one of them killed, a table (Ctrl-C ends it)
  make build             a debug build of all programs
  make test              unit tests, short simulations, a failover of the real program, and the data of every release; needs no privileges
  make test-system       longer simulations, and the real program with databases, a browser, networks, failing disks and GPIO (Debian, x86-64, root)
  make test-only         builds and runs only some targets, suites or scripts: ONLY='RulesTests Alarms.frost'
  make format            formats all Swift sources
  make lint              checks the format of Swift; make lint-scripts checks scripts and C
  make reference         writes the pages of the configuration, the conditions and the files, and the schemas of the API, from their declarations
  make transcript        rewrites Tests/Releases/transcript.json after a deliberate change of behaviour (root)
  make clean             removes the build products

$(LONG_HELP)

$(PACKAGES_HELP)

$(BENCHMARKS_HELP)
endef

help:
	@: $(info $(HELP))

apt_install = @Deploy/install-packages.sh $(1)

setup-build:
	@command -v $(SWIFT) >/dev/null || { echo "no Swift here: install Swift 6.2 or later (https://swift.org/install)"; exit 1; }
	$(call apt_install,$(BUILD_PACKAGES))

setup-run: setup-build
	$(call apt_install,$(RUN_PACKAGES))

setup-portable: setup-build
	$(call apt_install,$(PORTABLE_PACKAGES))

# There are two debug builds, each in its own folder. `quick` serves `make run` and `make test`. `optimized` takes much longer, and is for the
# system tests and the long simulations. With COVEY_BUILD=optimized it serves all targets, so that `.ci/run` compiles only once.
COVEY_BUILD ?= quick
binaries = $(CURDIR)/$(BUILD)/$(1)/debug

# Huge pages save the compiler a twentieth of its time (glibc 2.35 and later).
COMPILE := GLIBC_TUNABLES=glibc.malloc.hugetlb=1 $(SWIFT) build -j $(JOBS)
# A module at a time, and without names for a debugger. That is a third less work than file by file, as `make build` does it.
BY_MODULE := -Xswiftc -wmo -Xswiftc -num-threads -Xswiftc 1 -Xswiftc -no-emit-module-separately-wmo -Xswiftc -disable-batch-mode \
    -debug-info-format none -Xswiftc -use-ld=lld
# Drops SwiftPM's remarks on that, and on the packages that a selection of targets does not need.
QUIETLY := 2>&1 | sed -u -e '/^remark: Incremental compilation has been disabled/d' -e '/dependency .* is not used by any target/d'

# $(call compile,BUILD,TARGETS,OPTIONS) makes a debug build with the plugin. Package.swift explains the TARGETS, and COVEY_STRICT.
compile = COVEY_BUILD=$(1) COVEY_TARGETS="$(2)" $(COMPILE) --scratch-path $(BUILD)/$(1) $(BY_MODULE) $(3) $(QUIETLY) && \
    $(call plugin,$(call binaries,$(1)))

# $(call plugin,FOLDER[,COMPILER]) builds the plugin for mosquitto. Tests, demonstration and packages find it beside the program.
plugin = mkdir -p "$(1)" && $(or $(2),$(CC)) -O2 -Wall -Wextra $(if $(filter 1,$(COVEY_STRICT)),-Werror) -D_FORTIFY_SOURCE=2 \
    -fstack-protector-strong -fPIC -shared -s -Wl,-z,relro,-z,now -o "$(1)/stamps.so.new" Sources/C/MosquittoPlugin/*.c && \
    mv "$(1)/stamps.so.new" "$(1)/stamps.so"

build: setup-build
	$(COMPILE)

run: setup-run
	@$(call compile,$(COVEY_BUILD),portable,--product covey)
	@$(call compile,$(COVEY_BUILD),portable,--product covey-demo)
	@exec "$(call binaries,$(COVEY_BUILD))/covey-demo"

test: setup-portable
	@$(call compile,$(COVEY_BUILD),portable,--build-tests)
	@$(RUNNER) "$(call binaries,$(COVEY_BUILD))" $(BUILD)/portable-logs portable
	@echo "make test-system adds longer simulations, databases, a browser, networks, failing disks and a GPIO chip."
	@echo "It needs Debian on x86-64, and root."

test-only: ONLY_BUILD = $(or $(shell $(RUNNER) --build $(ONLY)),$(COVEY_BUILD))
test-only: setup-build
	@setup=$$($(RUNNER) --setup $(or $(ONLY),$(error name the tests: make test-only ONLY=RulesTests))) && $(MAKE) --silent $$setup
	@$(call compile,$(ONLY_BUILD),$$($(RUNNER) --targets $(ONLY)),--build-tests)
	@$(AS_ROOT) $(LAB) $(RUNNER) "$(call binaries,$(ONLY_BUILD))" $(BUILD)/$(if $(AS_ROOT),root,test-only)-logs $(ONLY)

lint:
	$(SWIFT) format lint --strict --recursive --parallel Package.swift Sources Tests Benchmarks Examples
	@! grep -rnE '\b(if|guard|while) (case )?(let|var) \w+: ' --include='*.swift' Sources Tests Benchmarks || \
	    { echo "let the compiler infer these types"; exit 1; }
	@for suite in $$(find Tests -mindepth 1 -type d -name '*Tests' -printf '%f '); do grep -q "\"$$suite\"" Package.swift || \
	    { echo "Package.swift does not name $$suite: its tests would never run"; exit 1; }; done

lint-scripts:
	$(call apt_install,$(LINT_PACKAGES))
	Tests/Lab/install-python.sh "$(CACHE)/lint" Tests/Lint/requirements.txt
	"$(CACHE)/lint/bin/python" -B Tests/Lint/lint.py "$(CACHE)/lint/bin/ruff"

format:
	$(SWIFT) format --in-place --recursive --parallel Package.swift Sources Tests Benchmarks Examples

reference: COVEY = "$(call binaries,$(COVEY_BUILD))/covey"
reference: setup-build
	@$(call compile,$(COVEY_BUILD),portable,--product covey)
	$(COVEY) reference configuration >Documentation/Reference/Configuration.md
	$(COVEY) reference conditions >Documentation/Reference/Conditions.md
	$(COVEY) reference files >Documentation/Reference/Files.md
	sed -i '/# The rest is made by/,$$d' Documentation/Reference/openapi.yaml
	$(COVEY) reference api >>Documentation/Reference/openapi.yaml

clean:
	$(SWIFT) package clean

include Tests/Lab/lab.mk Tests/Board/boards.mk Tests/long.mk Deploy/packages.mk Benchmarks/benchmarks.mk
