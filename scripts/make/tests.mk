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
    storage/log/log_injury storage/log/log_repair storage/log/log_threads \
    wire/compress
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
$(FUZZERS): LDFLAGS += -fsanitize=fuzzer
$(PROGRAMS): $(OUT)/lib/test.a $(ARCHIVES)
	$(call link)
$(OUT)/%_shim.so: tests/%_shim.c
	$(call say,ld $@) $(CC) $(filter-out -fsanitize%,$(CFLAGS:-fPIE=-fPIC)) -shared -o $@ $< -ldl

# The objects of the files that the table $(1) changes, in the folder $(2).
SIM_PLANT := tests/sim/plant.lua
planted = $(patsubst %.c,$(2)/%.o,$(sort $(shell $(LUA) $(SIM_PLANT) $(1) 2> /dev/null)))

# These objects take the place of those in the archives.
REPARTITION_BUGS := tests/sim/repartition_bugs.lua
REPARTITION_PLANTED := $(call planted,$(REPARTITION_BUGS),$(OBJ)/tests/repartition)
$(REPARTITION_PLANTED): | $(GEN_HEADERS)
$(OBJ)/tests/repartition/%.c: core/%.c $(SIM_PLANT) $(REPARTITION_BUGS)
	@mkdir -p $(@D) && $(LUA) $(SIM_PLANT) $(REPARTITION_BUGS) $*.c > $@
$(OBJ)/tests/repartition/%.o: $(OBJ)/tests/repartition/%.c
	$(call compile)
$(OUT)/sim/repartition_world: $(REPARTITION_PLANTED)

# The world of whole brokers; see tests/sim/README.md.
SIM_SYSTEM := $(call object,$(wildcard tests/sim/system/*.c))
SIM_CLUSTER := $(call object,$(wildcard tests/sim/cluster/*.c))
SIM_BUGS := tests/sim/cluster/bugs.lua
SIM_PLANTED := $(call planted,$(SIM_BUGS),$(OBJ)/tests/planted)
$(SIM_SYSTEM) $(SIM_CLUSTER) $(SIM_PLANTED): | $(GEN_HEADERS)
$(OBJ)/tests/planted/%.c: core/%.c $(SIM_PLANT) $(SIM_BUGS)
	@mkdir -p $(@D) && $(LUA) $(SIM_PLANT) $(SIM_BUGS) $*.c > $@
$(OBJ)/tests/planted/%.o: $(OBJ)/tests/planted/%.c
	$(call compile)
$(OBJ)/tests/planted/program.o: tests/sim/system/link $(SIM_SYSTEM) $(SIM_PLANTED) \
    $(call object,$(wildcard core/*.c)) $(ARCHIVES) $(OUT)/linked
	$(call say,ld $@) $< $@ '$(SIM_SYSTEM)' $(filter-out $(SIM_SYSTEM),$(filter %.o %.a,$^)) \
	    $(filter %.a,$(call archives,$(call libs,$(LUA_PKG) libuv sqlite3 jansson $(if $(RAFT),,raft)))) $(RAFT)
$(OUT)/sim/cluster_world: $(SIM_SYSTEM) $(SIM_CLUSTER) $(OBJ)/tests/planted/program.o
$(OUT)/sim/cluster_world: private LDFLAGS += -no-pie

# The benchmarks' clients, which link librdkafka.
LOADS := $(addprefix $(OUT)/bench/,load latency transactions)
$(LOADS): $(OUT)/bench/%: $(OBJ)/tests/bench/librdkafka/%.o
	$(call say,ld $@) $(CC) $(LDFLAGS) -o $@ $< -lrdkafka -pthread

# The released versions from which `make upgrade-test` upgrades.
RELEASED := $(patsubst %,build/released/%/build/tidemark,f61c69df 025423a3 98ffe493 1f66085)
build/released/%/build/tidemark:
	+@tests/cluster/build-released $*

# Steps of the gate, of `make bench` and of `make fuzz`.
.PHONY: test-tools test-downloads unit-programs bench-programs fuzzers
test-tools: $(BIN) $(SHIMS)
test-downloads:
ifeq ($(GATE),quick)
	@tests/it/setup
else
	@scripts/deps test-more lint && tests/it/setup && tests/it/setup web && \
	    tests/it/setup-configs && tests/it/setup-libraft && tests/lint/run --setup
endif
unit-programs: $(UNIT)
	$(check_plain_unit)
bench-programs: $(filter $(OUT)/bench/%,$(PROGRAMS)) $(LOADS) $(OUT)/crash/slow_shim.so
fuzzers: $(filter $(OUT)/fuzz/$(or $(T),%),$(FUZZERS))
	@tests/lib/fuzz $(or $(S),60) $^
