# Benchmarks and experiments. Part of the Makefile.

define BENCHMARKS_HELP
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

.PHONY: build-benchmarks bench bench-covey bench-messages bench-growth bench-footprint bench-counts bench-stamps bench-modbus bench-traffic
.PHONY: bench-first-view bench-page-bytes bench-adapters soak stamp-events power-cuts slow-link many-sites

BENCH_PACKAGES := serf etcd-server iproute2 nftables util-linux
FOOTPRINT_PACKAGES := collectd-core libyajl2 libcurl3-gnutls libmosquitto1 mosquitto iproute2 util-linux python3
STORE_PACKAGES := liblmdb0 librocksdb-dev

build-benchmarks: setup-build
	@$(call compile,$(COVEY_BUILD),,)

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
