# Every target brings what it needs: Debian packages by name, the lab kernel into a cache folder.
SWIFT     ?= swift
SUDO      := $(shell [ "$$(id -u)" = 0 ] || echo sudo)
DESTDIR   ?=
PREFIX    ?= /usr
BUILD     := .build
# Nothing is exported, unused functions are dropped and equal ones kept once, and addresses to be adjusted at the start take bits instead of
# words (glibc 2.36 and later). Other packages are optimized for size, which also compiles faster; Package.swift decides for our targets.
SMALL     := -Xswiftc -Osize -Xswiftc -use-ld=lld -Xswiftc -Xfrontend -Xswiftc -function-sections -Xlinker --icf=all \
    -Xlinker -z -Xlinker pack-relative-relocs
# Swift code is never unwound, and backtraces follow its frame pointers. Its unwind tables go to the debug information, which is stripped.
SMALL     += -Xswiftc -Xllvm -Xswiftc -force-attribute=nounwind -Xswiftc -Xllvm -Xswiftc -force-remove-attribute=uwtable
RELEASE   := -c release --static-swift-stdlib $(SMALL) -Xlinker --version-script=$(CURDIR)/Deploy/exports.map
# A module at a time and without names for a debugger: a third less to compile than file by file, which `swift build` does for those who change
# single files. The remark that says so comes with each module.
BY_MODULE := -Xswiftc -wmo -Xswiftc -num-threads -Xswiftc 1 -Xswiftc -no-emit-module-separately-wmo -Xswiftc -disable-batch-mode \
    -debug-info-format none -Xswiftc -use-ld=lld
WHOLE     := --scratch-path $(BUILD)/whole $(BY_MODULE)
# The tests need optimized state machines. The demonstration does not, and optimizing them would be half of its build.
DEMO      := --scratch-path $(BUILD)/demo $(BY_MODULE) -Xswiftc -Onone --disable-index-store
QUIETLY   := 2>&1 | sed -u -e '/^remark: Incremental compilation has been disabled/d'
SHELL     := /bin/bash
.SHELLFLAGS := -o pipefail -c
# Outside of the checkout, so that the next clone finds it.
CACHE     ?= $(or $(XDG_CACHE_HOME),$(HOME)/.cache)/covey
export PYTHONPATH := $(CURDIR)/Tests/Scripts/Support
# For `covey version`.
export COVEY_COMMIT := $(or $(COVEY_COMMIT),$(shell git describe --always --dirty --abbrev=8 --exclude='*' 2>/dev/null))
JOBS      := $(shell nproc)
# Package.swift explains COVEY_STRICT.
WERROR    := $(if $(filter 1,$(COVEY_STRICT)),-Werror)
# Huge pages save the compiler a twentieth of its time (glibc 2.35 and later).
COMPILE   := GLIBC_TUNABLES=glibc.malloc.hugetlb=1 $(SWIFT) build -j $(JOBS)

BUILD_PACKAGES := build-essential libmosquitto-dev mosquitto-dev libsqlite3-dev libtomlplusplus-dev zlib1g-dev libavahi-client-dev libssl-dev \
    libcurl4-openssl-dev libpq-dev librdkafka-dev libsystemd-dev libqrencode-dev tzdata python3
RUN_PACKAGES   := mosquitto
# The program openssl makes the certificates of unit tests.
PORTABLE_PACKAGES := $(RUN_PACKAGES) openssl
LINT_PACKAGES  := cppcheck shellcheck mypy eslint node-typescript python3-venv
# Depends on libgpiod, which the program loads if it has GPIO devices. The package of the library itself is named differently in each Debian
# release.
GPIO_PACKAGES  := libgpiod-dev
BENCH_PACKAGES := serf etcd-server iproute2 nftables util-linux
FOOTPRINT_PACKAGES := collectd-core libyajl2 libcurl3-gnutls libmosquitto1 mosquitto iproute2 util-linux python3
STORE_PACKAGES := liblmdb0 librocksdb-dev
ARM64_PACKAGES := mmdebstrap debian-archive-keyring qemu-user-static binutils git gcc-aarch64-linux-gnu libc6-dev-arm64-cross \
    libmosquitto-dev mosquitto-dev
DEB_PACKAGES   := binutils python3 apt-utils gnupg
DEB_TEST_PACKAGES := mmdebstrap debian-archive-keyring systemd-container lintian qemu-user-static mosquitto mosquitto-clients \
    iproute2
TREE_PACKAGES  := mmdebstrap debian-archive-keyring
PI_PACKAGES    := $(TREE_PACKAGES) qemu-system-arm qemu-user-static device-tree-compiler kmod cpio xz-utils diod e2fsprogs iproute2 \
    mosquitto mosquitto-clients python3
CONTAINER_PACKAGES := podman buildah $(TREE_PACKAGES)
TEST_PACKAGES  := $(PORTABLE_PACKAGES) mosquitto-clients strace procps zsh fish linux-source flex bison bc libelf-dev xz-utils kmod \
    iproute2 nftables faketime avahi-daemon dbus e2fsprogs mount tinyproxy-bin systemd debian-archive-keyring \
    curl postgresql pgbouncer influxdb prometheus victoria-metrics kcat rtl-433 zbar-tools gnumeric socat python3-venv python3-dbus python3-gi \
    python3-serial python3-serial-asyncio chromium chromium-driver fonts-dejavu-core python3-selenium \
    python3-jsonschema python3-aiosmtpd keepalived modemmanager nginx-light wireguard-go wireguard-tools snmp snmpd $(GPIO_PACKAGES)

.PHONY: help run test lint build release install format bench bench-covey soak sim sim-plant power-loss arm64 deb dist test-deb clean setup-build setup-run setup-test lab board
.PHONY: slow-link many-sites stamp-events power-cuts screenshots modbus-soak spreadsheets test-statistics reference test-only test-program check-example lint-scripts docs
.PHONY: test-system setup-portable record-times transcript
.PHONY: test-pi test-arm64 bench-messages bench-growth bench-footprint bench-counts bench-stamps bench-modbus bench-traffic bench-first-view bench-page-bytes
.PHONY: test-upgrade bench-adapters lab-adapters lab-kernel lab-python board-kernel test-jobs test-gpiod2 test-all test-unit test-long test-boards test-container build-benchmarks drill fuzz

define HELP
Everyday:
  make run               the main job on this machine: three gateways, one of them killed, a table (Ctrl-C ends it)
  make build             a debug build of all programs
  make test              unit tests, short simulations, a failover of the real program, and the data of every release; needs no privileges
  make test-system       the real program with databases, a browser, networks, failing disks and a GPIO chip (Debian, x86-64, root)
  make test-only         builds and runs only some targets, suites or scripts: ONLY='RulesTests Alarms.frost'
  make format            formats all Swift sources
  make lint              checks the format of Swift; make lint-scripts checks scripts and C
  make reference         writes the pages of the configuration, the conditions and the files, and the schemas of the API, from their declarations
  make transcript        rewrites Tests/Releases/transcript.json after a deliberate change of behaviour (root)
  make clean             removes the build products

Longer checks:
  make test-all          make test, and: $(MORE_TESTS)
  make test-upgrade      a site of this version and the release EARLIER=PACKAGE, and the upgrade of a board from it (root)
  make fuzz              mutated messages through the decoders and the state of a device: ROUNDS=50000
  make sim               the plant and whole clusters in simulated time: SEEDS=1..2000, then the planted bugs
  make sim-plant         a tank, a heater, a meter and a phone with simulated boards that fail: SEEDS=1..2000
  make power-loss        starts on IMAGES=1000000 images of power cuts
  make drill             a tank, a heater, a meter and a phone with real boards that fail: DRILLS='full-tank random-3' (root)
  make board             the package on booted boards: power cuts, sandbox, clock, full disk, cluster (root)
  make test-arm64        the unit tests of formats and state machines, built for arm64 and emulated
  make test-pi           the arm64 package on emulated Raspberry Pis: the tutorial, GPIO, uploads, power cuts (root)
  make soak              load for MINUTES=30 with faults, and a result
  make modbus-soak       an hour on a Modbus line with late, damaged and missing answers
  make spreadsheets      opens the files of covey query in LibreOffice, in German and in English
  make test-statistics   compares statistics and units with Home Assistant's, and lets it switch relays; needs micromamba

Packages and documentation:
  make release           the installed program, static Swift, stripped
  make arm64             the same for Debian 13 and Raspberry Pi OS 13 on arm64
  make deb               Debian packages, and an apt repository: KEY=FINGERPRINT signs it
  make dist              the files of a release in $(BUILD)/dist: both packages, their apt index, checksums (root)
  make install           into DESTDIR=/ PREFIX=/usr, with unit, users, udev rule and a first config
  make test-deb          the package in new trees of Debian 12 and 13: install, upgrade, return, remove, purge
  make test-container    builds the container image, and stores a reading in it
  make docs              the DocC pages of the Swift libraries, in $(BUILD)/docs
  make screenshots       the images of the web UI in Documentation/Images (root)

Benchmarks and experiments:
  make bench             the figures of Documentation/Reference/Benchmarks.md
  make bench-messages    the CPU time of a message beside a mosquitto bridge, collectd and the releases EARLIER=PACKAGE
  make bench-growth      each query and command on a site, and on one of ten times the size; queries also beside SQLite and DuckDB
  make bench-footprint   wake-ups, CPU, memory and size beside the releases EARLIER=PACKAGE and collectd (root)
  make bench-counts      instructions and allocations for each message, by stage, beside the releases EARLIER=PACKAGE
  make bench-covey       clusters of real gateways: durable readings, takeover, repair, and membership compared with serf (root)
  make bench-adapters    processor time and memory of covey-adapter, for 1,000 points of each protocol
  make bench-stamps      the processor time that stamps cost the broker and the gateway
  make bench-modbus      a poll of 60 registers beside pymodbus
  make bench-traffic     the bytes of an hour of uploads with TLS (root)
  make bench-first-view  the time until the web UI shows up to 4,000 devices
  make bench-page-bytes  the bytes of a visit to the web UI, and of an open hour (root)
  make stamp-events      restarts, kills, power cuts and a partition on a broker with stamps: SHARE=0.1 of a processor (root)
  make power-cuts        the acknowledged messages that each kind of power cut loses, and whether the status reports it (root)
  make slow-link         each sink at 20 kbit/s for ten minutes, beside the program EARLIER if that is given (root)
  make many-sites        forty sites at one broker and one PostgreSQL (root)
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

setup-test: setup-build
	$(call apt_install,$(TEST_PACKAGES))

# $(call plugin,FOLDER[,COMPILER]) builds the plugin for mosquitto. Tests, demonstration and packages find it beside the program.
plugin = mkdir -p "$(1)" && $(or $(2),$(CC)) -O2 -Wall -Wextra $(WERROR) -D_FORTIFY_SOURCE=2 -fstack-protector-strong -fPIC -shared -s \
    -Wl,-z,relro,-z,now -o "$(1)/stamps.so.new" Sources/C/MosquittoPlugin/*.c && mv "$(1)/stamps.so.new" "$(1)/stamps.so"

build: setup-build
	$(COMPILE)

run: setup-run
	$(COMPILE) $(DEMO) --product covey $(QUIETLY)
	$(COMPILE) $(DEMO) --product covey-demo $(QUIETLY)
	@$(call plugin,$$($(SWIFT) build $(DEMO) --show-bin-path))
	@exec "$$($(SWIFT) build $(DEMO) --show-bin-path)/covey-demo"

# The kernel with a simulated GPIO chip that the tests boot, and their Python packages; made once.
lab: lab-kernel lab-python lab-adapters

lab-kernel: setup-test
	MAKEFLAGS= Tests/Lab/build-uml-kernel.sh "$(CACHE)/uml"

lab-python: setup-test
	Tests/Lab/install-python.sh "$(CACHE)/python"

lab-adapters: setup-test
	COVEY_ADAPTER_LIBRARIES="$(CACHE)/adapters" Sources/Connectors/Adapters/covey-adapter install bacnet opcua snmp

lint:
	$(SWIFT) format lint --strict --recursive --parallel Package.swift Sources Tests Benchmarks Examples
	@for suite in $$(find Tests -mindepth 1 -type d -name '*Tests' -printf '%f '); do grep -q "\"$$suite\"" Package.swift || \
	    { echo "Package.swift does not name $$suite: its tests would never run"; exit 1; }; done

lint-scripts:
	$(call apt_install,$(LINT_PACKAGES))
	Tests/Lab/install-python.sh "$(CACHE)/lint" Tests/Lint/requirements.txt
	"$(CACHE)/lint/bin/python" -B Tests/Lint/lint.py "$(CACHE)/lint/bin/ruff"

TESTED := $(CURDIR)/$(BUILD)/whole/debug
LAB    = env COVEY_CACHE="$(CACHE)" COVEY_LAB_KERNEL="$(CACHE)/uml/linux" COVEY_LAB_PYTHON="$(CACHE)/python/bin/python" \
    PYTHONPATH="$(PYTHONPATH)"
# Package.swift explains COVEY_TARGETS. A selection may need none of the other packages, which SwiftPM remarks on.
COMPILE_TESTS = $(COMPILE) $(WHOLE) --build-tests $(QUIETLY) -e "/dependency .* is not used by any target/d" && \
    $(call plugin,$(TESTED))

test-program: setup-build
	COVEY_TARGETS=gate $(COMPILE_TESTS)

check-example: setup-test
	SWIFT="$(SWIFT)" Tests/check-example.sh

docs: setup-build
	$(COMPILE) $(WHOLE) --target StateNetwork $(QUIETLY)
	$(COMPILE) $(WHOLE) --target StateSimulator $(QUIETLY)
	SWIFT="$(SWIFT)" Deploy/build-docs.sh "$(TESTED)" $(BUILD)/docs

# phase/TARGET makes TARGET, and records its time.
PHASES := $(BUILD)/phases
phase/%:
	@$(MAKE) --no-print-directory $*; code=$$?; printf '%5d s  %s\n' $$SECONDS $* | tee -a $(PHASES); exit $$code

RUNNER := python3 -B Tests/Runner/run.py

test: setup-portable
	COVEY_TARGETS=portable $(COMPILE_TESTS)
	@$(RUNNER) "$(TESTED)" $(BUILD)/portable-logs portable
	@echo "make test-system adds databases, a browser, networks, failing disks and a GPIO chip. It needs Debian on x86-64, and root."

# It continues the build of `make test`, beside the other preparations.
test-system:
	@Tests/Lab/check-requirements.sh
	@mkdir -p $(BUILD) && rm -f $(PHASES)
	@$(MAKE) --no-print-directory phase/setup-test && \
	    $(SUDO) Tests/Runner/isolate.sh true && \
	    $(MAKE) --no-print-directory -j 2 $(addprefix phase/,lab-kernel test-program lab-python lab-adapters) && \
	    $(MAKE) --no-print-directory -j 2 --keep-going phase/test-gpiod2 phase/test-jobs; \
	    code=$$?; printf '\nThe phases, two at a time:\n'; cat $(PHASES); printf '%5d s  in all\n' $$SECONDS; exit $$code

# The runner schedules the jobs by these times.
record-times:
	for set in portable system; do cp $(BUILD)/$$set-logs/times.txt Tests/Runner/times/$$set.txt || exit 1; done

# These two use what `make test-program lab` has built.
test-gpiod2:
	$(LAB) Tests/Lab/check-gpiod2.sh "$(TESTED)/coveyPackageTests.xctest" "$(CACHE)/gpiod2"

test-jobs:
	$(SUDO) $(LAB) $(RUNNER) "$(TESTED)" $(BUILD)/system-logs system

test-only: setup-build
	@setup=$$($(RUNNER) --setup $(or $(ONLY),$(error name the tests: make test-only ONLY=RulesTests))) && \
	    $(MAKE) --silent $$setup
	@COVEY_TARGETS="$$($(RUNNER) --targets $(ONLY))" $(COMPILE_TESTS)
	@$(AS_ROOT) $(LAB) $(RUNNER) "$(TESTED)" $(BUILD)/$(if $(AS_ROOT),root,test-only)-logs $(ONLY)

MORE_TESTS := test-system lint lint-scripts test-unit test-long fuzz sim power-loss drill test-boards \
    check-example docs build-benchmarks test-deb test-container board
test-all: test
	@$(MAKE) --no-print-directory -j 1 --keep-going $(addprefix phase/,$(MORE_TESTS)); code=$$?; cat $(PHASES); exit $$code

# Mutated messages through each decoder and the state of a device, ROUNDS for each. A SEED repeats its run at the same commit.
ROUNDS ?= 50000
fuzz:
	@seed=$(or $(SEED),$$RANDOM$$RANDOM); echo "make fuzz SEED=$$seed ROUNDS=$(ROUNDS)"; \
	    COVEY_FUZZ_SEED=$$seed COVEY_FUZZ_ROUNDS=$(ROUNDS) $(MAKE) --no-print-directory test-only ONLY=DevicesTests.DeviceFuzzTests

# It has other files and other flags than `make test`, so it can break alone.
test-unit: setup-build
	$(SWIFT) test --no-parallel

test-long:
	@$(MAKE) --no-print-directory test-only ONLY=long AS_ROOT=$(SUDO)

# After a deliberate change of behaviour. Tests/Releases/README.md has the details.
transcript: lab-python
	@COVEY_TARGETS=covey $(COMPILE_TESTS)
	$(SUDO) $(LAB) TZ=UTC Tests/Runner/isolate.sh "$(CACHE)/python/bin/python" -Bu Tests/Scripts/Releases/behaviour.py "$(TESTED)/covey" --record

test-upgrade: lab-python
	rm -rf $(BUILD)/earlier && mkdir -p $(BUILD)
	dpkg -x "$(or $(EARLIER),$(error name a package: make test-upgrade EARLIER=RELEASE/covey_amd64.deb))" $(BUILD)/earlier
	@COVEY_TARGETS=covey $(COMPILE_TESTS)
	for script in mixed_pair earlier_release; do $(SUDO) $(LAB) TZ=UTC Tests/Runner/isolate.sh "$(CACHE)/python/bin/python" -Bu \
	    Tests/Scripts/Tools/$$script.py "$(TESTED)/covey" $(BUILD)/earlier/usr/bin/covey || exit 1; done

# The plant with real programs, all DRILLS at the same time. The random ones take MINUTES, and PROGRAM may be a released version.
# They run in real time, so the machine must be idle. DRILLS=whole-site takes an hour, and begins with the package EARLIER.
drill: lab-python
	@COVEY_TARGETS=SiteProcessTests $(COMPILE_TESTS)
	$(SUDO) rm -rf $(BUILD)/drill-logs $(BUILD)/drill-earlier
	$(if $(EARLIER),dpkg -x "$(EARLIER)" $(BUILD)/drill-earlier)
	$(SUDO) $(LAB) SWT_EXPERIMENTAL_MAXIMUM_PARALLELIZATION_WIDTH=16 COVEY_DRILL_EARLIER="$(if $(EARLIER),$(CURDIR)/$(BUILD)/drill-earlier)" \
	    COVEY_DRILLS="$(DRILLS)" COVEY_DRILL_MINUTES=$(MINUTES) COVEY_DRILL_SEED=$(SEED) COVEY_DRILL_PROGRAM="$(abspath $(PROGRAM))" \
	    COVEY_DRILL_LOGS="$(CURDIR)/$(BUILD)/drill-logs" Tests/Runner/isolate.sh \
	    "$(TESTED)/coveyPackageTests.xctest" --testing-library swift-testing --filter DrillTests

build-benchmarks: setup-build
	$(COMPILE) $(WHOLE) $(QUIETLY)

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

SEEDS ?= 1..2000

sim: sim-plant
	"$$($(SWIFT) build -c release --show-bin-path)/covey-sim" run --seeds $(SEEDS) --jobs $(JOBS)
	"$$($(SWIFT) build -c release --show-bin-path)/covey-sim" state --seeds $(SEEDS)
	"$$($(SWIFT) build -c release --show-bin-path)/covey-sim" site --seeds $(SEEDS)
	"$$($(SWIFT) build -c release --show-bin-path)/covey-sim" planted

sim-plant: setup-build
	$(COMPILE) -c release --product covey-sim
	"$$($(SWIFT) build -c release --show-bin-path)/covey-sim" plant --seeds $(SEEDS) --jobs $(JOBS) --every-check

# Restarts, kills, power cuts and a partition with three gateways on a broker with stamps. With SHARE=0.1 each has a tenth of a processor.
SHARE ?= 1
stamp-events: release setup-test
	$(SUDO) env PYTHONPATH="$(PYTHONPATH)" Tests/Runner/isolate.sh python3 -Bu Tests/Scripts/Tools/stamp_events.py $(BUILD)/covey $(SHARE)

power-cuts: release setup-test
	$(SUDO) env PYTHONPATH="$(PYTHONPATH)" python3 -Bu Tests/Scripts/Tools/power_cuts.py $(BUILD)/covey

# Each sink behind a link of 20 kbit/s and 600 ms, for ten minutes. EARLIER may be another program, which runs beside it.
slow-link: test-program lab-python
	$(SUDO) $(LAB) Tests/Runner/isolate.sh "$(CACHE)/python/bin/python" -Bu Tests/Scripts/Tools/slow_link.py "$(TESTED)/covey" 10 $(EARLIER)

many-sites: test-program lab-python
	$(SUDO) $(LAB) SITES=40 Tests/Runner/isolate.sh "$(CACHE)/python/bin/python" -Bu Tests/Scripts/Uploads/many_sites.py "$(TESTED)/covey"

# An hour on a Modbus line with late, damaged and missing answers.
modbus-soak: test-program lab-python
	"$(CACHE)/python/bin/python" -Bu Tests/Scripts/Devices/noisy_bus.py "$(TESTED)/covey" 3600

# The page with a month of readings, in $(BUILD)/screenshots and Documentation/Images.
screenshots: test-program lab-python
	$(call apt_install,fonts-roboto-unhinted pngquant)
	$(SUDO) $(LAB) Tests/Runner/isolate.sh "$(CACHE)/python/bin/python" -Bu Tests/Scripts/Tools/screenshots.py "$(TESTED)/covey"

spreadsheets: test-program
	$(call apt_install,libreoffice-calc)
	/usr/bin/python3 -Bu Tests/Scripts/Tools/spreadsheets.py "$(TESTED)/covey"

# Home Assistant needs a newer Python than Debian has.
HOME_ASSISTANT ?= $(CACHE)/home-assistant
test-statistics: test-program
	[ -d "$(HOME_ASSISTANT)" ] || micromamba create -y -q -p "$(HOME_ASSISTANT)" -c conda-forge python=3.14 pip
	"$(HOME_ASSISTANT)/bin/python" -m pip install -q homeassistant==2026.12.3 SQLAlchemy fnv-hash-fast psutil-home-assistant paho-mqtt \
	    aiohasupervisor==0.11.0
	"$(HOME_ASSISTANT)/bin/python" -Bu Tests/Scripts/Tools/home_assistant.py "$(TESTED)/covey"
	"$(HOME_ASSISTANT)/bin/python" -Bu Tests/Scripts/Tools/home_assistant_units.py "$(TESTED)/covey"
	"$(HOME_ASSISTANT)/bin/python" -Bu Tests/Scripts/Tools/home_assistant_controls.py "$(TESTED)/covey"

IMAGES ?= 1000000

power-loss: setup-build
	$(COMPILE) -c release --product covey-sim
	"$$($(SWIFT) build -c release --show-bin-path)/covey-sim" power-loss --images $(IMAGES) --jobs $(JOBS)

format:
	$(SWIFT) format --in-place --recursive --parallel Package.swift Sources Tests Benchmarks Examples

reference: setup-build
	$(COMPILE) $(WHOLE) --product covey $(QUIETLY)
	"$(TESTED)/covey" reference configuration >Documentation/Reference/Configuration.md
	"$(TESTED)/covey" reference conditions >Documentation/Reference/Conditions.md
	"$(TESTED)/covey" reference files >Documentation/Reference/Files.md
	sed -i '/# The rest is made by/,$$d' Documentation/Reference/openapi.yaml
	"$(TESTED)/covey" reference api >>Documentation/Reference/openapi.yaml

release: setup-build
	$(COMPILE) $(RELEASE) --product covey
	strip -o $(BUILD)/covey "$$($(SWIFT) build $(RELEASE) --show-bin-path)/covey"
	$(call plugin,$(BUILD))

# For the boards: needs no Swift on this machine, as it brings Debian's compiler and the boards' libraries (4 GB in the cache folder).
arm64:
	$(call apt_install,$(ARM64_PACKAGES))
	Deploy/arm64/fetch.sh "$(CACHE)/arm64"
	Deploy/arm64/build.sh "$(CACHE)/arm64" $(BUILD)/arm64 $(SMALL)
	$(call plugin,$(BUILD)/arm64,aarch64-linux-gnu-gcc)
	Deploy/arm64/check.sh "$(CACHE)/arm64" $(BUILD)/arm64/covey

test-arm64: arm64
	Deploy/arm64/test.sh "$(CACHE)/arm64"

# Serve REPOSITORY with any web server. Packages of earlier versions in it remain available.
REPOSITORY ?= $(BUILD)/apt
deb: release
	$(call apt_install,$(DEB_PACKAGES))
	rm -f $(BUILD)/covey_*.deb
	Deploy/debian/build.sh $(BUILD)/covey $(BUILD)
	@if [ ! -e $(BUILD)/arm64/covey ]; then echo "no package for arm64: make arm64 builds its program"; \
	    elif [ -n "$$(find Sources Package.swift Deploy/exports.map -newer $(BUILD)/arm64/covey -print -quit)" ]; then \
	    echo "no package for arm64: its program is older than the sources; make arm64 builds it"; \
	    else Deploy/debian/build.sh $(BUILD)/arm64/covey $(BUILD) $(BUILD)/covey; fi
	mkdir -p "$(REPOSITORY)"
	cp $(BUILD)/covey_*.deb "$(REPOSITORY)"
	Deploy/debian/repository.sh "$(REPOSITORY)" "$(KEY)"

dist: release arm64
	$(call apt_install,$(DEB_PACKAGES))
	Deploy/debian/dist.sh $(BUILD)/covey $(BUILD)/arm64/covey $(BUILD)/dist "$(KEY)"

test-deb: deb
	$(call apt_install,$(DEB_TEST_PACKAGES))
	lintian --fail-on error,warning $(BUILD)/covey_*.deb
	Tests/Packages/test.sh $(BUILD)/covey_*_$$(dpkg --print-architecture).deb "$(CACHE)/packages"
	for package in $(BUILD)/covey_*_arm64.deb; do \
	    [ ! -e "$$package" ] || Tests/Packages/arm64.sh "$$package" "$(CACHE)/packages" || exit 1; done

test-container: $(if $(PACKAGE),,deb)
	$(call apt_install,$(CONTAINER_PACKAGES))
	$(SUDO) Tests/Packages/container.sh $(or $(PACKAGE),$(BUILD)/covey_*_$$(dpkg --print-architecture).deb) "$(CACHE)/packages"

# The unit names the program's path, so a PREFIX of its own goes into it.
install: release
	$(if $(DESTDIR),,$(call apt_install,$(GPIO_PACKAGES)))
	install -D -m 755 $(BUILD)/covey $(DESTDIR)$(PREFIX)/bin/covey
	install -D -m 644 -t $(DESTDIR)$(PREFIX)/lib/covey $(BUILD)/stamps.so
	install -D -m 755 -t $(DESTDIR)$(PREFIX)/lib/covey Deploy/install-stamps
	Deploy/install-adapters.sh $(DESTDIR)$(PREFIX)
	install -D -m 644 -t $(DESTDIR)$(PREFIX)/lib/systemd/system Deploy/covey{,-outputs,-setup,-backup}.service Deploy/covey-setup.path Deploy/covey-backup.timer
	sed -i 's|/usr/bin/covey|$(PREFIX)/bin/covey|' $(DESTDIR)$(PREFIX)/lib/systemd/system/covey{,-outputs,-setup,-backup}.service
	install -D -m 644 Deploy/covey.sysusers $(DESTDIR)$(PREFIX)/lib/sysusers.d/covey.conf
	install -D -m 644 Deploy/covey.tmpfiles $(DESTDIR)$(PREFIX)/lib/tmpfiles.d/covey.conf
	install -D -m 644 Deploy/covey.sysctl $(DESTDIR)$(PREFIX)/lib/sysctl.d/10-covey.conf
	install -D -m 644 Deploy/60-covey-gpio.rules $(DESTDIR)$(PREFIX)/lib/udev/rules.d/60-covey-gpio.rules
	install -D -m 644 Deploy/60-covey-sms.rules $(DESTDIR)$(PREFIX)/share/polkit-1/rules.d/60-covey-sms.rules
	test -e $(DESTDIR)/etc/covey/covey.toml || install -D -m 640 Config/covey.toml $(DESTDIR)/etc/covey/covey.toml
	for shell in bash zsh fish; do $(BUILD)/covey --generate-completion-script $$shell >$(BUILD)/covey.$$shell || exit 1; done
	install -D -m 644 $(BUILD)/covey.bash $(DESTDIR)$(PREFIX)/share/bash-completion/completions/covey
	install -D -m 644 $(BUILD)/covey.zsh $(DESTDIR)$(PREFIX)/share/zsh/vendor-completions/_covey
	install -D -m 644 $(BUILD)/covey.fish $(DESTDIR)$(PREFIX)/share/fish/vendor_completions.d/covey.fish
	$(BUILD)/covey reference man >$(BUILD)/covey.toml.5
	install -D -m 644 -t $(DESTDIR)$(PREFIX)/share/man/man5 $(BUILD)/covey.toml.5
	$(BUILD)/covey reference schema >$(BUILD)/covey.schema.json
	install -D -m 644 -t $(DESTDIR)$(PREFIX)/share/covey $(BUILD)/covey.schema.json
	Deploy/install-manual.sh $(DESTDIR)$(PREFIX)/share/doc/covey
	@if [ -z "$(DESTDIR)" ]; then systemd-sysusers; systemd-tmpfiles --create; chgrp covey /etc/covey/covey.toml; \
	    $(PREFIX)/lib/covey/install-stamps; \
	    udevadm control --reload && udevadm trigger --subsystem-match=gpio; systemctl daemon-reload || true; fi

# Each program starts what it needs, prints its tables and puts them into the page.
bench: setup-test
	$(call apt_install,$(STORE_PACKAGES) chromium-headless-shell)
	for program in covey store-benchmark footprint-benchmark integration-benchmark; do \
	    $(COMPILE) $(RELEASE) --product $$program || exit 1; done
	@cd "$$($(SWIFT) build $(RELEASE) --show-bin-path)" && export COVEY_BENCH_PAGE="$(CURDIR)/Documentation/Reference/Benchmarks.md" && \
	    ./store-benchmark append && ./store-benchmark flash && ./store-benchmark rest 12 && \
	    ./footprint-benchmark load && ./footprint-benchmark start && ./footprint-benchmark rings 3 100 1024 && \
	    ./integration-benchmark
	Benchmarks/Browsers/browsers.py "$$($(SWIFT) build $(RELEASE) --show-bin-path)/covey"
	Benchmarks/History/history.py "$$($(SWIFT) build $(RELEASE) --show-bin-path)/covey"
	Benchmarks/History/years.py "$$($(SWIFT) build $(RELEASE) --show-bin-path)/covey"

# Clusters of real gateways, then membership compared with serf, in network namespaces (root): DURABLE seconds at each rate, TAKEOVERS, and
# the readings of each of the REPAIRS; for membership SECONDS without kills, and KILLS.
DURABLE   ?= 10
TAKEOVERS ?= 10
REPAIRS   ?= 36000 360000
SECONDS   ?= 60
KILLS     ?= 8
SIZES     ?= 3 10 32
bench-covey: setup-test
	$(call apt_install,$(BENCH_PACKAGES))
	for program in covey covey-benchmark membership-benchmark; do \
	    $(COMPILE) $(RELEASE) --product $$program || exit 1; done
	@cd "$$($(SWIFT) build $(RELEASE) --show-bin-path)" && \
	    page="COVEY_BENCH_PAGE=$(CURDIR)/Documentation/Reference/Benchmarks.md" && \
	    $(SUDO) env "$$page" ./covey-benchmark durable $(DURABLE) && \
	    $(SUDO) env "$$page" ./covey-benchmark takeover $(TAKEOVERS) && \
	    $(SUDO) env "$$page" ./covey-benchmark repair $(REPAIRS) && \
	    $(SUDO) env "$$page" ./covey-benchmark state && \
	    $(SUDO) env "$$page" ./membership-benchmark $(SECONDS) $(KILLS) $(SIZES)

# These benchmarks measure PROGRAM, or else a new release build. The scripts that have options get OPTIONS.
MEASURED = $(or $(PROGRAM),$(BUILD)/covey)
bench-messages bench-growth bench-footprint bench-counts bench-stamps bench-modbus bench-traffic bench-first-view bench-page-bytes: \
    $(if $(PROGRAM),,release)

bench-growth:
	$(call apt_install,python3-venv mosquitto mosquitto-clients)
	Tests/Lab/install-python.sh "$(CACHE)/growth" Benchmarks/Growth/requirements.txt
	"$(CACHE)/growth/bin/python" -B Benchmarks/Growth/growth.py $(MEASURED) $(OPTIONS)

bench-messages:
	$(call apt_install,$(FOOTPRINT_PACKAGES))
	python3 -B Benchmarks/Comparison/messages.py $(MEASURED) $(EARLIER) $(OPTIONS)
	python3 -B Benchmarks/Comparison/alarm_burst.py $(MEASURED) $(EARLIER)

# EARLIER has released packages or programs, and the ratios are to the first.
# A short run: OPTIONS='--measures idle ordinary --seconds 20'.
bench-footprint:
	$(call apt_install,$(FOOTPRINT_PACKAGES))
	$(SUDO) python3 -B Benchmarks/Comparison/footprint.py $(MEASURED) \
	    $(or $(EARLIER),$(error name a release: make bench-footprint EARLIER=RELEASE/covey_amd64.deb)) $(OPTIONS)

bench-counts: setup-run
	$(call apt_install,valgrind)
	python3 -B Benchmarks/Comparison/counts.py $(MEASURED) $(EARLIER) $(OPTIONS)

bench-stamps: setup-run
	python3 -B Benchmarks/Stamps/stamps.py $(MEASURED) $(OPTIONS)

bench-modbus: lab-python
	"$(CACHE)/python/bin/python" -B Benchmarks/Modbus/block_read.py $(MEASURED)

bench-traffic: setup-test
	$(SUDO) python3 -B Benchmarks/Traffic/traffic.py $(MEASURED) $(OPTIONS)

bench-first-view: lab-python
	"$(CACHE)/python/bin/python" -Bu Benchmarks/Browsers/first_view.py $(MEASURED)

bench-page-bytes: lab-python
	$(SUDO) $(LAB) Tests/Runner/isolate.sh "$(CACHE)/python/bin/python" -Bu Benchmarks/Browsers/page_bytes.py $(MEASURED)

bench-adapters: lab-adapters
	Benchmarks/Adapters/adapters.py "$(CACHE)/adapters"

MINUTES ?= 30
soak: setup-test
	for program in covey soak; do \
	    $(COMPILE) $(RELEASE) --product $$program || exit 1; done
	@"$$($(SWIFT) build $(RELEASE) --show-bin-path)/soak" $(MINUTES)

clean:
	$(SWIFT) package clean
