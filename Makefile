# Tidemark.  `make deps && make` builds the one binary, build/tidemark.
#
# Sources are found by wildcard.  Each folder of core/ becomes an archive, so
# that a unit test links its own folder and the floors below it, and nothing
# else.  SAN=address,undefined and SAN=thread build below build/<san>/.

.DEFAULT_GOAL := all
.DELETE_ON_ERROR .SECONDARY:
MAKEFLAGS += -rR --no-print-directory $(if $(filter 0,$(MAKELEVEL)),-j$(shell nproc))
CC := gcc
SAN :=
OUT := build$(addprefix /,$(shell echo $(SAN) | tr , -))
OBJ := $(OUT)/obj
BIN := $(OUT)/tidemark
export TIDEMARK := $(abspath $(BIN))

# Flags and libraries.  Libraries are shared, so that the distribution's security
# updates reach the broker; only Lua and libraft come from their archives.
# STATIC=1 links the archives of all libraries except libc.  Sanitizers ignore it.
ALL_STATIC := $(if $(SAN),,$(filter-out 0,$(STATIC)))
LUA := $(if $(shell command -v lua5.4),lua5.4,lua)
LUA_PKG := $(shell pkg-config --exists lua5.4 2> /dev/null && echo lua5.4 || echo lua)
PKGS := libuv sqlite3 libssl libcrypto zlib libzstd liblz4 snappy jansson cjose libpcre2-8 libedit
RAFT := $(wildcard build/deps/raft/usr/lib/*/libraft.a build/deps/raft/usr/lib/libraft.a)
WARN := -Wall -Wextra -Wpedantic -Wshadow -Wconversion -Wundef -Wvla \
    -Wformat=2 -Wstrict-prototypes -Wmissing-prototypes -Werror
INCLUDE := $(patsubst -I%,-isystem %,$(if $(RAFT),-Ibuild/deps/raft/usr/include) \
    $(shell pkg-config --cflags-only-I $(LUA_PKG) $(if $(RAFT),,raft) 2> /dev/null))
# With ASan, gcc needs 60 % more time for -O1 -g than for -Og -g1.
SAN_OPT := $(if $(filter address%,$(SAN)),-Og -g1,-O1 -g)
OPT := $(if $(SAN),$(SAN_OPT) -fno-omit-frame-pointer -fno-sanitize-recover=all \
    -fsanitize=$(SAN),-O2 -g1 -D_FORTIFY_SOURCE=2 -fstack-protector-strong)
CFLAGS := -std=c11 -D_GNU_SOURCE $(OPT) $(WARN) -fPIE -pthread \
    -ffunction-sections -fdata-sections -Icore -Ibuild/gen $(INCLUDE)
# gcc clears and copies structs of a few hundred bytes with `rep` instructions,
# whose start takes longer than a call of memset() or memcpy().
TUNE := $(shell $(CC) -mstringop-strategy=libcall -E - < /dev/null > /dev/null 2>&1 && \
    echo -mstringop-strategy=libcall)
LDFLAGS := -pie -pthread -Wl,--gc-sections -Wl,--as-needed -Wl,-z,relro,-z,now \
    $(if $(SAN),-fsanitize=$(SAN),-static-libgcc)
# Unpacked, the relocations of a static OpenSSL cost each process half a megabyte.
# Packing them needs glibc 2.36, and older linkers support it only on x86.
LDFLAGS += $(if $(ALL_STATIC),$(if $(filter x86_64-%,$(shell $(CC) -dumpmachine)),-z pack-relative-relocs))
# gold links the hundreds of unit tests in a third of the time.
# It does not know the flag that packs relocations.
QUICK_LINKER := $(if $(ALL_STATIC),,$(if $(shell command -v ld.gold),-fuse-ld=gold))
LIBC := -lc -lm -ldl -lrt -lpthread
libs = $(filter-out $(LIBC),$(filter -L% -l%,$(shell pkg-config --libs $(1))))
# Replaces each -lNAME of the flags $(1) by its archive, if the system has one.
archives = $(foreach l,$(1),$(firstword $(if $(SAN),,$(foreach n,$(patsubst -l%,lib%,$(filter -l%,$(l))), \
    $(wildcard $(patsubst -L%,%/$(n).a,$(filter -L%,$(1)))) \
    $(filter /%,$(shell $(CC) -print-file-name=$(n).a; $(CC) -print-file-name=$(n)_a.a)))) $(l)))
say = $(if $(V),,@echo "$(1)";) mkdir -p $(@D) &&
compile = $(call say,cc $<) $(CC) $(CFLAGS) $(TUNE) $(1) -MMD -MP -c -o $@ $<
link = $(call say,ld $@) $(CC) $(LDFLAGS) -o $@ $(filter %.o,$^) \
    -Wl,--start-group $(filter %.a,$^) $(LIBS) $(LIBC) $(1) -Wl,--end-group

# Generated sources, shared by all build folders.  The wire generator alone
# knows the names of what it makes: the list is made with it and read back.
WIRE := $(sort $(wildcard schema/wire/*.wire schema/commands/*.wire))
build/gen/base/%.h build/gen/base/%.c: schema/%.lua scripts/errgen.lua
	@mkdir -p $(@D) && $(LUA) scripts/errgen.lua $< build/gen/base/$*
build/gen/wire.mk: scripts/wiregen.lua scripts/wireschema.lua $(WIRE)
	@mkdir -p build/gen/wire && $(LUA) scripts/wiregen.lua build/gen/wire $(WIRE)
	@echo GEN_wire := build/gen/wire/*.c > $@
build/gen/meta/schema.c: scripts/embed.lua $(wildcard schema/meta/*.sql)
	@mkdir -p $(@D) && $(LUA) $< schema_migrations meta/schema.h $@ $(filter %.sql,$^)
build/gen/sql/texts.c: scripts/embed.lua core/docs/sql.md schema/live.sql
	@mkdir -p $(@D) && $(LUA) $< sql_texts sql/texts.h $@ $(filter-out $<,$^)
build/gen/plugin/shipped.c: scripts/embed.lua $(filter-out %_test.lua,$(wildcard plugins/*.lua plugins/lib/*.lua))
	@mkdir -p $(@D) && $(LUA) $< --paths plugin_shipped_texts plugin/plugin_shipped.h $@ $(filter-out $<,$^)
# The console's files, each as URL=FILE: ours, Debian's libraries, and their licences.
# esbuild joins our modules into main.js, and minifies them and the libraries.
WEB := core/console/web
WEB_OUT := build/gen/console/web
WEB_PACKAGES := libjs-chart.js libjs-codemirror
MINIFY := --minify
ESBUILD := esbuild --log-level=error --preserve-symlinks $(MINIFY)
WEB_SOURCES := $(sort $(shell find $(WEB) -type f ! -name '*.md' 2> /dev/null))
web_libraries = $(shell awk '/^[a-z]/ { print $(1) }' $(WEB)/libraries.txt 2> /dev/null)
WEB_LIBRARIES := $(call web_libraries,$$2)
WEB_MISSING := $(strip $(filter-out $(wildcard $(WEB_LIBRARIES)),$(WEB_LIBRARIES)) \
    $(if $(shell command -v esbuild),,esbuild))
WEB_FILES := $(if $(WEB_MISSING),,$(call web_libraries,$$1 "=$(WEB_OUT)" $$2) \
    $(addprefix licences.txt=,$(wildcard $(WEB_PACKAGES:%=/usr/share/doc/%/copyright))) \
    $(foreach f,main.js main.css,$(f)=$(WEB_OUT)/$(f)) \
    $(foreach f,$(filter %.html %.svg $(WEB)/pages/%.css,$(WEB_SOURCES)),$(f:$(WEB)/%=%)=$(f)))
# The list changes when a file is removed, and when dpkg updates a library.
WEB_LIST := $(strip $(WEB_FILES) $(MINIFY) $(if $(WEB_FILES),$(shell cat $(WEB_LIBRARIES) < /dev/null | cksum)))
ifneq ($(WEB_LIST),$(shell cat build/gen/console/list 2> /dev/null))
.PHONY: build/gen/console/list
endif
build/gen/console/list:
	@mkdir -p $(@D) && echo '$(WEB_LIST)' > $@
build/gen/console/packed.c: scripts/embed.lua build/gen/console/list $(WEB_SOURCES)
ifeq ($(WEB_MISSING),)
	@$(ESBUILD) --bundle --format=esm --outdir=$(WEB_OUT) $(WEB)/main.js $(WEB)/main.css
	@$(ESBUILD) --outbase=/ --outdir=$(WEB_OUT) $(WEB_LIBRARIES)
else
	@echo "build: no web console: $(firstword $(WEB_MISSING)) is missing (Debian: $(WEB_PACKAGES) esbuild)" >&2
endif
	@$(LUA) $< --gzip console_packed console/packed.h $@ $(WEB_FILES)
GEN_console := build/gen/console/packed.c
GEN_plugin := build/gen/plugin/shipped.c
GEN_base := build/gen/base/errors.c
GEN_meta := build/gen/meta/schema.c
GEN_sql := build/gen/sql/texts.c
ifneq ($(filter-out bench help deps clean run test test-all fmt tidy debian deb package-test,$(or $(MAKECMDGOALS),all)),)
ifeq ($(RAFT)$(shell pkg-config --exists 'raft >= 0.22.1' 'raft < 0.23' 2>&1 || echo no),no)
$(error there is no libraft >= 0.22.1 and < 0.23 here: run make deps)
endif
-include build/gen/wire.mk
LIBS := $(call archives,$(call libs,$(LUA_PKG) $(if $(RAFT),,raft))) $(RAFT) $(if $(ALL_STATIC), \
    $(call archives,$(sort $(call libs,--static $(PKGS)) -lhttp_parser -lmd -lstdc++)), \
    $(call libs,$(PKGS)) -lhttp_parser)
ifneq ($(and $(ALL_STATIC),$(filter -l%,$(LIBS))),)
$(error STATIC=1 needs $(patsubst -l%,lib%.a,$(filter -l%,$(LIBS))): install these archives, or build without STATIC)
endif
# Programs are linked again when this text changes.  It has checksums, because
# dpkg gives an updated archive the date of its package, which may be long past.
LINKED := $(strip $(LDFLAGS) $(LIBS) $(shell cksum $(filter %.a,$(LIBS)) < /dev/null))
ifneq ($(LINKED),$(shell cat $(OUT)/linked 2> /dev/null))
.PHONY: $(OUT)/linked
endif
endif
$(OUT)/linked: $(filter %.a,$(LIBS))
	@mkdir -p $(@D) && echo '$(LINKED)' > $@

# Folders, objects, archives, tests.  core/FLOORS says who is below whom.
ROOMS := $(shell awk '/^[0-9]+ / && !/main\.c/ { for (i = 2; i <= NF; i++) print $$i "=" below; \
    for (i = 2; i <= NF; i++) below = below ":" $$i }' core/FLOORS)
FOLDERS := $(foreach r,$(ROOMS),$(firstword $(subst =, ,$(r))))
below = $(subst :, ,$(patsubst $(1)=%,%,$(filter $(1)=%,$(ROOMS))))
object = $(patsubst %.c,$(OBJ)/%.o,$(patsubst core/%,%,$(patsubst build/%,%,$(1))))
tests = $(patsubst tests/%.c,$(OUT)/%,$(sort $(wildcard tests/$(1).c)))
define FOLDER
SRC_$(1) := $(sort $(wildcard core/$(1)/*.c)) $(GEN_$(1))
$(OUT)/lib/$(1).a: $$(call object,$$(SRC_$(1)))
$(call tests,unit/$(1)/*_test): $(patsubst %,$(OUT)/lib/%.a,test $(1) $(call below,$(1)))
$$(call object,$$(SRC_$(1)) $(wildcard tests/unit/$(1)/*.c)): \
    | build/gen/base/errors.h $(if $(filter base run,$(1)),,build/gen/wire.mk)
endef
$(foreach f,$(FOLDERS),$(eval $(call FOLDER,$(f))))
# A controller that attaches plugins needs replicas to start.
$(call tests,unit/attach/*_test): $(OUT)/lib/replica.a
# The tests of logs check their files as `log check` does, and repair them.
$(call tests,unit/log/*_test): $(OUT)/lib/inspect.a $(OUT)/lib/mend.a
ARCHIVES := $(FOLDERS:%=$(OUT)/lib/%.a)
UNIT := $(filter $(if $(T),$(OUT)/unit/$(T)_test $(OUT)/unit/$(T)/%,%),$(call tests,unit/*/*_test))
# FAST=1 runs each program once: these without sanitizers, and all others with them.
# Under sanitizers, base/base leaves out a check and the others are slow.
PLAIN_UNIT := base/base meta/state meta/db net/conn script/evaluate \
    plugin/plugin_attack log/log_compact log/log_threads wire/compress
ifneq ($(filter-out 0,$(FAST)),)
UNIT := $(if $(SAN),$(filter-out $(PLAIN_UNIT:%=$(OUT)/unit/%_test),$(UNIT)), \
    $(filter $(PLAIN_UNIT:%=$(OUT)/unit/%_test),$(UNIT)))
endif
PROGRAMS := $(filter-out $(OUT)/lib/% $(OUT)/unit/% %_shim,$(call tests,*/*))
FUZZERS := $(filter $(OUT)/fuzz/%,$(PROGRAMS))
SHIMS := $(addsuffix .so,$(call tests,*/*_shim))

$(call object,core/main.c $(wildcard tests/*/*.c)): | build/gen/base/errors.h build/gen/wire.mk
$(BIN): $(call object,core/main.c $(foreach f,$(FOLDERS),$(SRC_$(f))))
	$(call link)
$(BIN) $(UNIT) $(PROGRAMS): $(OUT)/linked
$(OUT)/lib/test.a: $(call object,$(wildcard tests/lib/*.c))
$(OUT)/lib/%.a:
	@mkdir -p $(@D) && rm -f $@ && ar rcs $@ $^
$(OBJ)/%.o: core/%.c
	$(call compile)
$(OBJ)/gen/%.o: build/gen/%.c
	$(call compile)
$(OBJ)/tests/%.o: tests/%.c
	$(call compile,-Wno-unused-parameter -Itests)
# Optimizing a unit test takes much longer than running it.
$(OBJ)/tests/unit/%.o: tests/unit/%.c
	$(call compile,-Wno-unused-parameter -Itests -O0 -U_FORTIFY_SOURCE)
$(OUT)/unit/%: $(OBJ)/tests/unit/%.o $(OBJ)/tests/lib/only.o
	$(call link,-lcmocka $(QUICK_LINKER))
$(OUT)/%_shim.so: tests/%_shim.c
	$(call say,ld $@) $(CC) $(filter-out -fsanitize%,$(CFLAGS:-fPIE=-fPIC)) -shared -o $@ $< -ldl
$(PROGRAMS): $(OUT)/%: $(OBJ)/tests/%.o
$(FUZZERS): LDFLAGS += -fsanitize=fuzzer
$(PROGRAMS): $(OUT)/lib/test.a $(ARCHIVES)
	$(call link)
-include $(shell find $(OBJ) -name '*.d' 2> /dev/null)

# What people type.  A part of the tests is an executable tests/<part>/run that
# closes with "N passed, N failed"; its C programs are built below $(OUT)/<part>.
PARTS := sim golden it crash cluster web house
.PHONY: all run install uninstall deb debhelper test test-all test-tools test-downloads \
    unit unit-programs $(PARTS) it-san chaos fuzz fuzzers \
    debian package-test tidy fmt lint deps clean help
all: $(BIN) ## the release build, build/tidemark; V=1 shows the commands; STATIC=1 needs only libc
run: ## install what is missing, build, serve on 127.0.0.1:9092
	+@scripts/deps && scripts/build all && exec $(BIN) serve
install: $(BIN) ## install below $DESTDIR$PREFIX (/usr/local), with a systemd service
	@PREFIX='$(PREFIX)' DESTDIR='$(DESTDIR)' scripts/package/install $(BIN)
uninstall: $(BIN) ## remove that again, but for config and data
	@PREFIX='$(PREFIX)' DESTDIR='$(DESTDIR)' scripts/package/install $(BIN) remove
deb: ## the Debian package, build/tidemark_VERSION_ARCH.deb
	+@scripts/deps build package && scripts/build all && $(MAKE) -s debhelper
debhelper: $(BIN)
	@WEB_PACKAGES='$(if $(WEB_FILES),$(WEB_PACKAGES))' scripts/package/deb $(BIN) $(filter %.a,$(LIBS))
test: ## every behaviour once, with every client; closes with N passed, N failed
test-all: ## the same with whole matrices, every kill point and all sanitizer runs
test test-all:
	+@scripts/deps build test lint && FAST=$(if $(filter test,$@),1,0) tests/lib/gate
test-tools: test-downloads $(BIN) $(SHIMS)
test-downloads:
	@tests/it/setup && tests/it/setup web && tests/it/setup-configs && tests/lint/run --setup
unit: ## the unit tests; T=log or T=log/segment: these, ONLY=NAME: this one; SAN=...
	+@test -n "$(UNIT)" || { echo "no unit test '$(T)'"; exit 1; }; broken=0; \
	$(MAKE) -ks $(UNIT) || broken=1; BROKEN=$$broken tests/lib/unit $(UNIT)
unit-programs: $(UNIT)
sim: ## simulated worlds; SEEDS=N each, SEED=N [T=log] tells one as it happens
golden: ## the wire against bytes of Kafka's own classes
it: $(BIN) ## real clients against a real broker; SAN=... works
crash: $(BIN) ## kill -9, failing disks, power cuts; ROUNDS=500; SAN=... works
cluster: $(BIN) $(SHIMS) ## several brokers that fail, join and leave; SAN=... works
web: $(BIN) ## the console in Chromium against real brokers
house: $(ARCHIVES) ## what the pure objects may refer to
$(foreach p,$(PARTS),$(eval $(p): $(filter $(OUT)/$(p)/%,$(PROGRAMS) $(SHIMS))))
$(PARTS):
	@OUT=$(OUT) SAN=$(SAN) HELPERS=$(OUT)/$@ tests/$@/run
chaos: $(BIN) $(SHIMS) ## random faults in a cluster under load; HOURS=0.1 SEED=N PROGRAM=FILE
	@tests/it/setup chaos && OUT=$(OUT) HOURS=$(or $(HOURS),0.1) \
	    TIDEMARK=$(abspath $(or $(PROGRAM),$(BIN))) \
	    KEEP=$(abspath $(or $(KEEP),build/chaos)) tests/cluster/run -n0 -s chaos.py
.PHONY: upgrade-test
.PHONY: damage-test
damage-test: $(BIN) $(SHIMS) ## damages each kind of file in each way; SEED=N: at other places
	@OUT=$(OUT) ALL_ROWS=1 HOURS=1 tests/cluster/run --dist load test_damaged_files.py

RELEASED := build/released/1f66085/build/tidemark
build/released/%/build/tidemark:
	+@tests/cluster/build-released $*
upgrade-test: $(BIN) $(SHIMS) $(RELEASED) ## a rolling upgrade from the released version, under load
	@OUT=$(OUT) RELEASED=$(abspath $(RELEASED)) tests/cluster/run -n0 upgrade.py
.PHONY: json-schema-suite
json-schema-suite: $(BIN) ## the plugin json-schema against JSON-Schema-Test-Suite; SUITE=FOLDER
	@python3 tests/it/json_schema.py $(SUITE)
.PHONY: bench bench-programs
bench: ## figures beside Apache Kafka; T="CASE ...": these, SHORT=1: a quick look
	+@scripts/deps build bench && scripts/build all && tests/bench/run $(T)
LOADS := $(addprefix $(OUT)/bench/,load latency transactions)
bench-programs: $(filter $(OUT)/bench/%,$(PROGRAMS)) $(LOADS)
$(LOADS): $(OUT)/bench/%: $(OBJ)/tests/bench/librdkafka/%.o
	$(call say,ld $@) $(CC) $(LDFLAGS) -o $@ $< -lrdkafka -pthread
it-san: ## the end-to-end tests under both pairs of sanitizers
	+@$(MAKE) it SAN=address,undefined && $(MAKE) it SAN=thread
fuzz: ## libFuzzer on what parses, one after another; T=name S=seconds
	+@scripts/deps fuzz && $(MAKE) fuzzers CC=clang SAN=fuzzer-no-link,address,undefined
fuzzers: $(filter $(OUT)/fuzz/$(or $(T),%),$(FUZZERS))
	@tests/lib/fuzz $(or $(S),60) $^
debian: ## deps and build from nothing but git and make, Debian 12 and 13
	@scripts/deps house && tests/house/debian
package-test: ## that package installed, used, upgraded and removed, Debian 12 and 13
	+@scripts/deps house && $(MAKE) -s deb && tests/house/package
tidy: ## check floors, doors, cycles, dead code and pages; print sizes
	@lua5.4 scripts/tidy.lua
fmt: ## clang-format on all of core/ and tests/
	@scripts/deps lint
	clang-format -i $(wildcard core/*.c core/*/*.[ch] tests/*/*.[ch] tests/unit/*/*.[ch])
lint: build/gen/base/errors.h build/gen/wire.mk build/gen/meta/schema.c ## linters on what is new; F=FILE: on this file
	@scripts/deps lint && CFLAGS='$(filter-out -W%,$(CFLAGS)) -Itests' tests/lint/run $(F)
deps: ## install what the build needs (with apt; root or sudo), or name it
	@scripts/deps
clean: ## remove what was built (not what deps fetched)
	rm -rf --one-file-system $(filter-out build/deps,$(wildcard build/*))
help: ## this list
	@awk -F ':.*## ' '/^[a-z-]+:.*## / { printf "  make %-12s %s\n", $$1, $$2 }' Makefile
