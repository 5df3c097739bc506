# The tests with real components, and the lab that they need. Part of the Makefile.

.PHONY: setup-test lab lab-kernel lab-python lab-adapters test-program test-system record-times test-gpiod2 test-jobs

# Depends on libgpiod, which the program loads if it has GPIO devices. The package of the library itself is named differently in each Debian
# release.
GPIO_PACKAGES  := libgpiod-dev
TEST_PACKAGES  := $(PORTABLE_PACKAGES) mosquitto-clients strace procps zsh fish linux-source flex bison bc libelf-dev xz-utils kmod \
    iproute2 nftables faketime avahi-daemon dbus e2fsprogs mount tinyproxy-bin systemd debian-archive-keyring \
    curl postgresql pgbouncer influxdb prometheus victoria-metrics kcat rtl-433 zbar-tools gnumeric socat python3-venv python3-dbus python3-gi \
    python3-serial python3-serial-asyncio chromium chromium-driver fonts-dejavu-core python3-selenium \
    python3-jsonschema python3-aiosmtpd keepalived modemmanager nginx-light wireguard-go wireguard-tools snmp snmpd $(GPIO_PACKAGES)

# The folder of the program under test, and its surroundings.
TESTED = $(call binaries,optimized)
LAB    = env COVEY_CACHE="$(CACHE)" COVEY_LAB_KERNEL="$(CACHE)/uml/linux" COVEY_LAB_PYTHON="$(CACHE)/python/bin/python" \
    PYTHONPATH="$(PYTHONPATH)"

setup-test: setup-build
	$(call apt_install,$(TEST_PACKAGES))

# The kernel with a simulated GPIO chip that the tests boot, and their Python packages; made once.
lab: lab-kernel lab-python lab-adapters

lab-kernel: setup-test
	MAKEFLAGS= Tests/Lab/build-uml-kernel.sh "$(CACHE)/uml"

lab-python: setup-test
	Tests/Lab/install-python.sh "$(CACHE)/python"

lab-adapters: setup-test
	COVEY_ADAPTER_LIBRARIES="$(CACHE)/adapters" Sources/Connectors/Adapters/covey-adapter install bacnet opcua snmp

test-program: setup-build
	@$(call compile,optimized,gate,--build-tests)

# phase/TARGET makes TARGET, and records its time.
PHASES := $(BUILD)/phases
phase/%:
	@$(MAKE) --no-print-directory $*; code=$$?; printf '%5d s  %s\n' $$SECONDS $* | tee -a $(PHASES); exit $$code

# It builds beside the other preparations.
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
