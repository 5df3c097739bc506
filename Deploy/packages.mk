# The installed program, its packages and its documentation. Part of the Makefile.

define PACKAGES_HELP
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
endef

.PHONY: release arm64 test-arm64 deb dist test-deb test-container install docs screenshots

DESTDIR   ?=
PREFIX    ?= /usr
# Nothing is exported, unused functions are dropped and equal ones kept once, and addresses to be adjusted at the start take bits instead of
# words (glibc 2.36 and later). Other packages are optimized for size, which also compiles faster; Package.swift decides for our targets.
SMALL     := -Xswiftc -Osize -Xswiftc -use-ld=lld -Xswiftc -Xfrontend -Xswiftc -function-sections -Xlinker --icf=all \
    -Xlinker -z -Xlinker pack-relative-relocs
# Swift code is never unwound, and backtraces follow its frame pointers. Its unwind tables go to the debug information, which is stripped.
SMALL     += -Xswiftc -Xllvm -Xswiftc -force-attribute=nounwind -Xswiftc -Xllvm -Xswiftc -force-remove-attribute=uwtable
RELEASE   := -c release --static-swift-stdlib $(SMALL) -Xlinker --version-script=$(CURDIR)/Deploy/exports.map

ARM64_PACKAGES := mmdebstrap debian-archive-keyring qemu-user-static binutils git gcc-aarch64-linux-gnu libc6-dev-arm64-cross \
    libmosquitto-dev mosquitto-dev
DEB_PACKAGES   := binutils python3 apt-utils gnupg
DEB_TEST_PACKAGES := mmdebstrap debian-archive-keyring systemd-container lintian qemu-user-static mosquitto mosquitto-clients \
    iproute2
CONTAINER_PACKAGES := podman buildah $(TREE_PACKAGES)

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

docs: setup-build
	@$(call compile,$(COVEY_BUILD),portable,--target StateNetwork)
	@$(call compile,$(COVEY_BUILD),portable,--target StateSimulator)
	SWIFT="$(SWIFT)" Deploy/build-docs.sh "$(call binaries,$(COVEY_BUILD))" $(BUILD)/docs

# The page with a month of readings, in $(BUILD)/screenshots and Documentation/Images.
screenshots: test-program lab-python
	$(call apt_install,fonts-roboto-unhinted pngquant)
	$(SUDO) $(LAB) Tests/Runner/isolate.sh "$(CACHE)/python/bin/python" -Bu Tests/Scripts/Tools/screenshots.py "$(TESTED)/covey"
