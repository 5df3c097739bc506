# The checks that are too long for `.ci/run`. Part of the Makefile.

define LONG_HELP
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
endef

.PHONY: test-all fuzz test-unit test-long transcript test-upgrade drill sim sim-plant power-loss check-example modbus-soak spreadsheets
.PHONY: test-statistics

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
	@$(call compile,optimized,covey,--build-tests)
	$(SUDO) $(LAB) TZ=UTC Tests/Runner/isolate.sh "$(CACHE)/python/bin/python" -Bu Tests/Scripts/Releases/behaviour.py "$(TESTED)/covey" --record

test-upgrade: lab-python
	rm -rf $(BUILD)/earlier && mkdir -p $(BUILD)
	dpkg -x "$(or $(EARLIER),$(error name a package: make test-upgrade EARLIER=RELEASE/covey_amd64.deb))" $(BUILD)/earlier
	@$(call compile,optimized,covey,--build-tests)
	for script in mixed_pair earlier_release; do $(SUDO) $(LAB) TZ=UTC Tests/Runner/isolate.sh "$(CACHE)/python/bin/python" -Bu \
	    Tests/Scripts/Tools/$$script.py "$(TESTED)/covey" $(BUILD)/earlier/usr/bin/covey || exit 1; done

# The plant with real programs, all DRILLS at the same time. The random ones take MINUTES, and PROGRAM may be a released version.
# They run in real time, so the machine must be idle. DRILLS=whole-site takes an hour, and begins with the package EARLIER.
drill: lab-python
	@$(call compile,optimized,SiteProcessTests,--build-tests)
	$(SUDO) rm -rf $(BUILD)/drill-logs $(BUILD)/drill-earlier
	$(if $(EARLIER),dpkg -x "$(EARLIER)" $(BUILD)/drill-earlier)
	$(SUDO) $(LAB) SWT_EXPERIMENTAL_MAXIMUM_PARALLELIZATION_WIDTH=16 COVEY_DRILL_EARLIER="$(if $(EARLIER),$(CURDIR)/$(BUILD)/drill-earlier)" \
	    COVEY_DRILLS="$(DRILLS)" COVEY_DRILL_MINUTES=$(MINUTES) COVEY_DRILL_SEED=$(SEED) COVEY_DRILL_PROGRAM="$(abspath $(PROGRAM))" \
	    COVEY_DRILL_LOGS="$(CURDIR)/$(BUILD)/drill-logs" Tests/Runner/isolate.sh \
	    "$(TESTED)/coveyPackageTests.xctest" --testing-library swift-testing --filter DrillTests

SEEDS ?= 1..2000

sim: sim-plant
	"$$($(SWIFT) build -c release --show-bin-path)/covey-sim" run --seeds $(SEEDS) --jobs $(JOBS)
	"$$($(SWIFT) build -c release --show-bin-path)/covey-sim" state --seeds $(SEEDS)
	"$$($(SWIFT) build -c release --show-bin-path)/covey-sim" site --seeds $(SEEDS)
	"$$($(SWIFT) build -c release --show-bin-path)/covey-sim" planted

sim-plant: setup-build
	$(COMPILE) -c release --product covey-sim
	"$$($(SWIFT) build -c release --show-bin-path)/covey-sim" plant --seeds $(SEEDS) --jobs $(JOBS) --every-check

IMAGES ?= 1000000

power-loss: setup-build
	$(COMPILE) -c release --product covey-sim
	"$$($(SWIFT) build -c release --show-bin-path)/covey-sim" power-loss --images $(IMAGES) --jobs $(JOBS)

check-example: setup-test
	SWIFT="$(SWIFT)" Tests/check-example.sh

# An hour on a Modbus line with late, damaged and missing answers.
modbus-soak: test-program lab-python
	"$(CACHE)/python/bin/python" -Bu Tests/Scripts/Devices/noisy_bus.py "$(TESTED)/covey" 3600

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
