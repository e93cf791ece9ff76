# Tidemark.  `make deps && make` builds the one binary, build/tidemark.
#
# This file has the targets that people type, and `make help` lists them.
# SAN=address,undefined and SAN=thread build below build/<san>/.

.DEFAULT_GOAL := all
.DELETE_ON_ERROR .SECONDARY:
MAKEFLAGS += -rR --no-print-directory $(if $(filter 0,$(MAKELEVEL)),-j$(shell nproc))

# Each file uses the variables of the files before it.
include scripts/make/flags.mk
include scripts/make/generate.mk
include scripts/make/console.mk
include scripts/make/program.mk
include scripts/make/tests.mk
include scripts/make/release.mk

# Building and installing.
.PHONY: all run install uninstall deb static wheel image release
all: $(BIN) ## the release build, build/tidemark; V=1 shows the commands; STATIC=1 needs only libc; WERROR=1 fails at a warning
run: ## install what is missing, build, serve on 127.0.0.1:9092
	+@scripts/deps && scripts/make/build all && exec $(BIN) serve
install: $(BIN) ## install below $DESTDIR$PREFIX (/usr/local), with a systemd service
	@PREFIX='$(PREFIX)' DESTDIR='$(DESTDIR)' scripts/package/install $(BIN)
uninstall: $(BIN) ## remove that again, but for config and data
	@PREFIX='$(PREFIX)' DESTDIR='$(DESTDIR)' scripts/package/install $(BIN) remove
deb: ## the Debian package, build/tidemark_VERSION_ARCH.deb
	+@scripts/deps build package && scripts/make/build all && $(MAKE) -s debhelper
static: ## build/static/tidemark, which needs only libc
	+@scripts/deps && scripts/make/build stripped STATIC=1 SAN= OUT=build/static OBJ=build/obj
wheel: static ## the Python package with that program and a pytest fixture, build/tidemark-*.whl
	@scripts/deps wheel && rm -f build/tidemark-*.whl && python3 scripts/package/python/backend.py build
image: ## the container image localhost/tidemark:VERSION, with Docker or Podman; BASE=IMAGE ENGINE=COMMAND
	@scripts/package/image/build
release: ## program, package, wheel and image for x86-64 and ARM64, tested, in build/release
	+@scripts/package/release

# The gate.  tests/README.md says what each target runs.
.PHONY: test test-more test-all
test: ## unit tests, and each feature with a real client; closes with N passed, N failed
	+@scripts/deps build test && tests/lib/gate quick
test-more: ## every other behaviour once: linters, ASan, Java, Go, Node.js, Chromium
test-all: ## both, with whole matrices, every kill point and all sanitizer runs; resumes after a failure
test-more test-all:
	+@scripts/deps build test && tests/lib/gate $(@:test-%=%)

# The parts of the gate.  Each of PARTS is an executable tests/<part>/run that
# closes with "N passed, N failed"; its C programs are built below $(OUT)/<part>.
PARTS := sim golden it crash cluster web house
.PHONY: unit $(PARTS)
unit: ## the unit tests; T=storage or T=storage/log/segment: these, ONLY=NAME: this one; SAN=...
	$(check_plain_unit)
	+@test -n "$(UNIT)" || { echo "no unit test '$(T)'"; exit 1; }; broken=0; \
	$(MAKE) -ks $(UNIT) || broken=1; BROKEN=$$broken tests/lib/unit $(UNIT)
sim: ## simulated worlds; SEEDS=N each or MINUTES=N, SEED=N [T=log] tells one as it happens
golden: ## the wire against bytes of Kafka's own classes
it: $(BIN) ## real clients against a real broker; T=SUBJECT, SAN=... work
crash: $(BIN) ## kill -9, failing disks, power cuts; ROUNDS=500; SAN=... works
cluster: $(BIN) $(SHIMS) ## several brokers that fail, join and leave; SAN=... works
web: $(BIN) ## the console in Chromium against real brokers
house: ## what the pure objects may refer to
$(foreach p,$(PARTS),$(eval $(p): $(filter $(OUT)/$(p)/%,$(PROGRAMS) $(SHIMS))))
$(PARTS):
	@OUT=$(OUT) SAN=$(SAN) HELPERS=$(OUT)/$@ tests/$@/run $(if $(filter it crash cluster web,$@),$(T))

# Tests outside the gate.
.PHONY: unreached chaos damage-test on-call-test upgrade-test json-schema-suite bench it-san fuzz debian package-test container-test arm64-test
unreached: ## the refusals in changed C files that no test reaches; BASE=COMMIT or F=FILE; T=it/SUBJECT
	+@tests/lib/unreached.py '$(or $(BASE),HEAD)' '$(F)' '$(T)'
chaos: $(BIN) $(SHIMS) ## random faults in a cluster under load; HOURS=0.1 SEED=N PROGRAM=FILE
	@tests/it/setup chaos && OUT=$(OUT) HOURS=$(or $(HOURS),0.1) \
	    TIDEMARK=$(abspath $(or $(PROGRAM),$(BIN))) \
	    KEEP=$(abspath $(or $(KEEP),build/chaos)) tests/cluster/run -n0 -s chaos/chaos.py
damage-test: $(BIN) $(SHIMS) ## damages each kind of file in each way; SEED=N: at other places
	@OUT=$(OUT) ALL_ROWS=1 HOURS=1 tests/cluster/run --dist load test_damaged_files.py
on-call-test: $(BIN) $(SHIMS) ## real readers in trouble, alerts and Prometheus; MINUTES=20
	@OUT=$(OUT) FAST=1 tests/cluster/run -n0 -s cli/on_call.py
upgrade-test: $(BIN) $(SHIMS) $(RELEASED) ## a rolling upgrade from each released version, under load
	@OUT=$(OUT) tests/lib/total \
	    $(foreach r,$(abspath $(RELEASED)),'RELEASED=$(r) tests/cluster/run -n0 upgrade.py')
json-schema-suite: $(BIN) ## the plugin json-schema against JSON-Schema-Test-Suite; SUITE=FOLDER
	@python3 tests/it/lib/json_schema.py $(SUITE)
bench: ## figures beside Apache Kafka; T="CASE ...": these, SHORT=1: a quick look
	+@scripts/deps build bench && scripts/make/build all && tests/bench/run $(T)
it-san: ## the end-to-end tests under both pairs of sanitizers
	+@$(MAKE) it SAN=address,undefined && $(MAKE) it SAN=thread
fuzz: ## libFuzzer on what parses, one after another; T=name S=seconds
	+@scripts/deps fuzz && $(MAKE) fuzzers CC=clang SAN=fuzzer-no-link,address,undefined
debian: ## deps and build from nothing but git and make, Debian 12 and 13
	@scripts/deps house && tests/house/debian
package-test: ## that package installed, used, upgraded and removed, Debian 12 and 13
	+@scripts/deps house && $(MAKE) -s deb && tests/house/package
container-test: ## the image, Testcontainers, Compose and the pods of Kubernetes, with Podman
	@scripts/deps test-more containers && tests/containers/run
arm64-test: ## the ARM64 build under QEMU: unit tests, the README's tour, data folders of x86-64
	+@scripts/deps build test arm64 && tests/arm/sysroot build/arm64 && scripts/make/build all && \
	    tests/arm/make -s WERROR=1 all build/arm64/arm/qemu_shim.so && \
	    EMULATOR=$(abspath tests/arm/qemu) tests/lib/total 'tests/arm/make unit' tests/arm/run

# Working on the sources.
.PHONY: tidy fmt lint deps clean help
tidy: ## check includes, doors, cycles, dead code and pages; print sizes
	@lua5.4 scripts/tidy/tidy.lua
fmt: ## clang-format on all of core/ and tests/
	@scripts/deps lint
	find core tests -name '*.[ch]' | xargs clang-format -i
lint: $(GEN_HEADERS) build/gen/metadata/db/schema.c ## linters on what is new; F=FILE: on this file
	@scripts/deps lint && CFLAGS='$(filter-out -W%,$(CFLAGS)) -Itests' tests/lint/run $(F)
deps: ## install what the build needs (with apt; root or sudo), or name it
	@scripts/deps
clean: ## remove what was built (not what deps fetched)
	rm -rf --one-file-system $(filter-out build/deps,$(wildcard build/*))
help: ## this list
	@awk -F ':.*## ' '/^[a-z-]+:.*## / { printf "  make %-14s %s\n", $$1, $$2 }' Makefile
