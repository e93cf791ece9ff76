# The objects of core/, their archives, and the program.  Sources are found by
# wildcard.  Each sub-folder of core/ is compiled as one unit, which halves the
# compiler's work.  It also becomes an archive, so that a unit test links only its
# own folder and the folders that it uses.

# USES has a word FOLDER=:LOWER:LOWER... for each sub-folder of core/FLOORS,
# with all folders that it uses, directly or not.
USES := $(shell awk -f scripts/make/uses.awk core/FLOORS)
FOLDERS := $(foreach u,$(USES),$(firstword $(subst =, ,$(u))))
below = $(subst :, ,$(patsubst $(1)=%,%,$(filter $(1)=%,$(USES))))
object = $(patsubst %.c,$(OBJ)/%.o,$(patsubst core/%,%,$(patsubst build/%,%,$(1))))
# The generated files that must exist before the C files of folder $(1) compile.
generated_for = $(if $(filter base io/loop,$(1)),build/gen/base/errors.h,$(GEN_HEADERS))

# The files that work on each record or commit, or run plugins, get -O2.  The others
# get -Og, which compiles in half the time.
FAST_FILES := $(addsuffix /%,base wire io/loop io/net $(addprefix storage/,files producer wal log offline) \
        cluster/rpc cluster/replica $(addprefix plugin/,lua format tm host view route render) \
        server/queue server/api tools/client tools/sql tools/pipeline) \
    $(addprefix metadata/model/,offsets_core rows_core topic_config_core) coordinator/group/committed \
    $(addprefix gen/wire/,commands fetch mirror_append offset_commit share_acknowledge share_fetch wire_tables)

# The program's link optimizes the files on the way of a Produce together.  With
# all files, each link would take a minute.
HOT := $(addprefix base/,arena array budget map mem str) \
    $(addprefix wire/,batch% envelope reader record validate writer) \
    $(addprefix gen/wire/,apis copies header parts produce receipts) \
    $(addprefix io/loop/,call env flow loop watch) $(addprefix io/net/,block conn conn_about conn_in conn_out) \
    $(addprefix storage/log/,flush% log log_append log_txn retain_core segment view) \
    storage/files/epochs_core $(addprefix storage/producer/producer_,state_core table_core) \
    $(addprefix storage/wal/,wal wal_writer %_core) \
    metadata/model/topic_trie metadata/state/image \
    $(addprefix cluster/replica/,replica replica_append replica_core replica_retain replica_role replicas) \
    $(addprefix plugin/route/,cut_core delivery homes lane_host lane_host_effects lane_effects_core \
        lane_admit_core lane_client_core lane_part_core linger_core receipt_core route) \
    $(addprefix server/api/,api authorize client_quota dispatch lookup produce produce_order)
# `make unreached` builds from marked copies of some sources, below its $(OUT).
or_copies = $(foreach s,$(1),$(or $(wildcard $(OUT)/$(s)),$(s)))
# The sources among $(2) that the patterns $(1) name.
named = $(filter $(1:%=core/%.c) $(1:%=build/%.c),$(2))

# unit NAME,SOURCES,FLAGS: makes the rule for $(OBJ)/NAME.o if it has sources, and returns that object.
unit = $(if $(2),$(eval $(UNIT_RULE))$(OBJ)/$(1).o)
define UNIT_RULE
# A file that was moved here keeps its date, so the list of files is compared too.
ifneq ($(patsubst %,"%",$(2)),$(filter "%",$(file < $(OBJ)/$(1).c)))
$(OBJ)/$(1).o: compile-again
endif
$(OBJ)/$(1).o: $(2) scripts/make/unit
	$$(call compile_unit,$(2),$(3))
endef

# A folder has a unit for each set of flags.  Sanitizers have only one set.  The archives
# get the HOT files without LTO, which would slow down the link of each unit test.
define FOLDER
$(eval SRC_$(1) := $(call or_copies,$(sort $(wildcard core/$(1)/*.c))) $(GEN_$(1)))
$(eval hot := $(if $(SAN),,$(call named,$(HOT),$(SRC_$(1)))))
$(eval fast := $(if $(SAN),,$(filter-out $(hot),$(call named,$(FAST_FILES),$(SRC_$(1))))))
$(eval shared := $(call unit,$(1)-fast,$(fast)) \
    $(call unit,$(1),$(filter-out $(hot) $(fast),$(SRC_$(1))),$(if $(SAN),,-Og)))
UNITS_$(1) := $(call unit,$(1)-lto,$(hot),$(LTO)) $(shared)
$(OUT)/lib/$(1).a: $(call unit,$(1)-hot,$(hot)) $(shared)
$$(UNITS_$(1)) $(OBJ)/$(1)-hot.o: | $(call generated_for,$(1))
endef
$(foreach f,$(FOLDERS),$(eval $(call FOLDER,$(f))))
ARCHIVES := $(FOLDERS:%=$(OUT)/lib/%.a)

$(call object,$(wildcard core/*.c)): | $(GEN_HEADERS)
OBJECTS := $(call object,$(wildcard core/*.c)) $(foreach f,$(FOLDERS),$(UNITS_$(f)))

$(OUT)/stubs.o: scripts/make/stubs $(OBJECTS) $(OUT)/linked
	@$< '$(LAZY)' $(OBJECTS) > $(@:.o=.s) && $(CC) -c -o $@ $(@:.o=.s)
$(BIN): private LIBS := $(filter-out $(patsubst lib%.so,-l%,$(notdir $(LAZY))),$(LIBS))
$(BIN): $(OBJECTS) $(if $(LAZY),$(OUT)/stubs.o) $(OUT)/linked
	$(call link,$(LTO) $(if $(LAZY),$(LAZY_FLAGS)))
# The same without stubs.  It tells the Debian package which libraries it needs.
$(BIN)-without-stubs: $(OBJECTS) $(OUT)/linked
	$(call link,$(LTO))
$(OUT)/lib/%.a:
	@mkdir -p $(@D) && rm -f $@ && ar rcs $@ $^
$(OBJ)/%.o: core/%.c
	$(call compile,-Og)
-include $(shell find $(OBJ) -name '*.d' 2> /dev/null)

# The last step of `make deb`.
.PHONY: debhelper
debhelper: $(BIN) $(BIN)-without-stubs
	@WEB_PACKAGES='$(if $(WEB_FILES),$(WEB_PACKAGES))' scripts/package/deb $(BIN) $(filter %.a,$(LIBS))

# The last step of `make static`.  A program for one's own use needs no licences.
.PHONY: stripped
stripped: $(BIN)
	@strip --strip-debug $(BIN)
	@WEB_PACKAGES='$(if $(WEB_FILES),$(WEB_PACKAGES))' scripts/package/copyright \
	    $(filter %.a,$(LIBS)) > $(OUT)/copyright || \
	    echo "warning: $(OUT)/copyright is incomplete; complete it before you pass the program on" >&2
