# The C programs of tests/, and the steps that the gate and other targets call.

# The programs of the sources that match tests/$(1).c.
tests = $(patsubst tests/%.c,$(OUT)/%,$(sort $(wildcard tests/$(1).c)))

$(call object,$(wildcard tests/*/*.c)): | $(GEN_HEADERS)
$(OUT)/lib/test.a: $(call object,$(wildcard tests/lib/*.c))
$(OBJ)/tests/%.o: tests/%.c
	$(call compile,-Wno-unused-parameter -Itests)

# Unit tests.  T selects a folder or a program.
ALL_UNIT := $(call tests,unit/*/*_test) $(call tests,unit/*/*/*_test)
UNIT := $(filter $(if $(T),$(OUT)/unit/$(T)_test $(OUT)/unit/$(T)/%,%),$(ALL_UNIT))
# FAST=1 runs these programs only without sanitizers.
# Under sanitizers, base/base leaves out a check and the others are slow.
PLAIN_UNIT := base/base metadata/state/state metadata/db/db io/net/conn \
    plugin/lua/evaluate plugin/host/plugin_attack storage/log/log_compact \
    storage/log/log_threads wire/compress
ifneq ($(filter-out 0,$(FAST)),)
UNIT := $(filter-out $(if $(SAN),$(PLAIN_UNIT:%=$(OUT)/unit/%_test)),$(UNIT))
endif
check_plain_unit = $(foreach name,$(PLAIN_UNIT),$(if $(filter $(OUT)/unit/$(name)_test,$(ALL_UNIT)),, \
    $(error PLAIN_UNIT names $(name), which is not a unit test: correct or remove it)))

define UNIT_FOLDER
$(call tests,unit/$(1)/*_test): $(patsubst %,$(OUT)/lib/%.a,test $(1) $(call below,$(1)))
$(call object,$(wildcard tests/unit/$(1)/*.c)): | $(call generated_for,$(1))
endef
$(foreach f,$(FOLDERS),$(eval $(call UNIT_FOLDER,$(f))))
# The tests of logs check their files as `log check` does.
$(call tests,unit/storage/log/*_test): $(OUT)/lib/storage/offline.a
# These replace functions of a lower folder, whose unit is linked all the same.
$(OUT)/unit/plugin/route/bundle_test $(OUT)/fuzz/http_document: private LDFLAGS += -Wl,--allow-multiple-definition
$(UNIT): $(OUT)/linked
# Optimizing a unit test takes much longer than running it.
$(OBJ)/tests/unit/%.o: tests/unit/%.c
	$(call compile,-Wno-unused-parameter -Itests -O0 -U_FORTIFY_SOURCE)
$(OUT)/unit/%: $(OBJ)/tests/unit/%.o $(OBJ)/tests/lib/only.o
	$(call link,-lcmocka $(QUICK_LINKER))

# The other programs, and the libraries that tests preload into a broker.
# Sanitizers cannot follow the stacks and heaps of cluster_world.
PROGRAMS := $(filter-out $(OUT)/lib/% $(OUT)/unit/% %_shim $(if $(SAN),%/cluster_world),$(call tests,*/*))
FUZZERS := $(filter $(OUT)/fuzz/%,$(PROGRAMS))
SHIMS := $(addsuffix .so,$(call tests,*/*_shim))
$(PROGRAMS): $(OUT)/linked
$(PROGRAMS): $(OUT)/%: $(OBJ)/tests/%.o
# Without libFuzzer, a fuzzer gets main() from tests/lib/fuzz_main.c.
$(FUZZERS): LDFLAGS += $(if $(findstring fuzzer,$(SAN)),-fsanitize=fuzzer)
$(PROGRAMS): $(OUT)/lib/test.a $(ARCHIVES)
	$(call link)
$(OUT)/%_shim.so: tests/%_shim.c
	$(call say,ld $@) $(CC) $(filter-out -fsanitize%,$(CFLAGS:-fPIE=-fPIC)) -shared -o $@ $< -ldl

# planted NAME,BUGS: the units of the folders whose files the table BUGS changes, below
# $(OBJ)/tests/NAME.  They take the place of the folders' archives.
SIM_PLANT := tests/sim/plant.lua
planted = $(eval $(PLANT_RULE))$(call planted_units,tests/$(1),$(sort $(shell $(LUA) $(SIM_PLANT) $(2) 2> /dev/null)))
planted_units = $(foreach f,$(sort $(patsubst %/,%,$(dir $(2)))),$(call unit,$(1)/$(f), \
    $(foreach s,$(SRC_$(f)),$(if $(filter $(2:%=core/%),$(s)),$(s:core/%=$(OBJ)/$(1)/%),$(s))),-Wno-redundant-decls))
define PLANT_RULE
$(OBJ)/tests/$(1)/%.c: core/%.c $(SIM_PLANT) $(2) | $(GEN_HEADERS)
	@mkdir -p $$(@D) && $(LUA) $(SIM_PLANT) $(2) $$*.c > $$@
endef

$(OUT)/sim/repartition_world: $(call planted,repartition,tests/sim/repartition_bugs.lua)

# The world of whole brokers; see tests/sim/README.md.
SIM_SYSTEM := $(call object,$(wildcard tests/sim/system/*.c))
SIM_CLUSTER := $(call object,$(wildcard tests/sim/cluster/*.c))
SIM_PLANTED := $(call planted,planted,tests/sim/cluster/bugs.lua)
$(SIM_SYSTEM) $(SIM_CLUSTER): | $(GEN_HEADERS)
$(OBJ)/tests/planted/program.o: tests/sim/system/link $(SIM_SYSTEM) $(SIM_PLANTED) \
    $(call object,$(wildcard core/*.c)) $(ARCHIVES) $(OUT)/linked
	$(call say,ld $@) $< $@ '$(SIM_SYSTEM)' $(filter-out $(SIM_SYSTEM),$(filter %.o %.a,$^)) \
	    $(filter %.a,$(call archives,$(call libs,$(LUA_PKG) libuv sqlite3 jansson $(if $(RAFT),,raft)))) $(RAFT)
$(OUT)/sim/cluster_world: $(SIM_SYSTEM) $(SIM_CLUSTER) $(OBJ)/tests/planted/program.o
$(OUT)/sim/cluster_world: private LDFLAGS += -no-pie

# `make house` compiles these files alone: the pure ones and all that they may use,
# and the older ones, which no linter compiles.
ALONE := $(patsubst $(OBJ)/%,$(OBJ)/alone/%,$(call object,$(sort $(wildcard core/*/*_core.c core/*/*/*_core.c \
    $(filter core/%.c,$(file < tests/lint/older.txt)) \
    $(patsubst %,core/%.c,$(shell sed -n 's/^object //p' tests/house/core_symbols.txt 2> /dev/null))) \
    $(GEN_base) $(patsubst %,build/%.c,$(filter gen/wire/%,$(file < tests/house/core_symbols.txt))))))
house: $(ALONE)
$(ALONE): | $(GEN_HEADERS)
$(OBJ)/alone/%.o: core/%.c
	$(call compile,-O0 -U_FORTIFY_SOURCE)
$(OBJ)/alone/gen/%.o: build/gen/%.c
	$(call compile,-O0 -U_FORTIFY_SOURCE)

# The benchmarks' clients, which link librdkafka.
LOADS := $(addprefix $(OUT)/bench/,load latency transactions)
$(LOADS): $(OUT)/bench/%: $(OBJ)/tests/bench/librdkafka/%.o
	$(call say,ld $@) $(CC) $(LDFLAGS) -o $@ $< -lrdkafka -pthread

# Calls the object store for tests/it/tier.
STORE_DRIVER := $(patsubst tests/it/%.c,$(OUT)/%,$(wildcard tests/it/tier/store_driver.c))
$(OBJ)/tests/it/tier/store_driver.o: | $(GEN_HEADERS)
$(STORE_DRIVER): $(OBJ)/tests/it/tier/store_driver.o $(OUT)/lib/io/store.a $(OUT)/lib/base.a $(OUT)/linked
	$(call link)
it: $(STORE_DRIVER)

# The released versions from which `make upgrade-test` upgrades.
RELEASED := $(patsubst %,build/released/%/build/tidemark,8f3de75a f61c69df 025423a3 98ffe493 1f66085)
build/released/%/build/tidemark:
	+@tests/cluster/build-released $*

# Steps of the gate, of `make bench` and of `make fuzz`.
.PHONY: test-tools test-downloads unit-programs bench-programs fuzzers fuzz-seeds
test-tools: $(BIN) $(SHIMS) $(STORE_DRIVER)
test-downloads:
ifeq ($(GATE),quick)
	@tests/it/setup
else
	@scripts/deps test-more lint && tests/it/setup && tests/it/setup web && \
	    tests/it/setup-libraft && tests/lint/run --setup
endif
unit-programs: $(UNIT) $(if $(filter address%,$(SAN)),$(FUZZERS))
	$(check_plain_unit)
bench-programs: $(filter $(OUT)/bench/%,$(PROGRAMS)) $(LOADS) $(OUT)/crash/slow_shim.so
fuzzers: $(filter $(OUT)/fuzz/$(or $(T),%),$(FUZZERS))
	@tests/lib/fuzz $(or $(S),60) $^
fuzz-seeds: $(FUZZERS)
	@tests/lib/fuzz-seeds $^
