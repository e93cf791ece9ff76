# The compiler's flags, the libraries, and the commands that compile and link.

CC := gcc
SAN :=
OUT := build$(addprefix /,$(shell echo $(SAN) | tr , -))
OBJ := $(OUT)/obj
BIN := $(OUT)/tidemark
export TIDEMARK := $(abspath $(BIN))

# Libraries are shared, so that the distribution's security updates reach the
# broker; only Lua and libraft come from their archives.
# STATIC=1 links the archives of all libraries except libc.  Sanitizers ignore it.
ALL_STATIC := $(if $(SAN),,$(filter-out 0,$(STATIC)))
LUA := $(if $(shell command -v lua5.4),lua5.4,lua)
LUA_PKG := $(shell pkg-config --exists lua5.4 2> /dev/null && echo lua5.4 || echo lua)
PKGS := libuv sqlite3 libssl libcrypto zlib libzstd liblz4 snappy jansson cjose libpcre2-8 libedit
RAFT_DIR := build/deps/raft
RAFT := $(wildcard $(RAFT_DIR)/usr/lib/*/libraft.a $(RAFT_DIR)/usr/lib/libraft.a)

# Compiling.
if_known = $(shell $(CC) $(1) -E - < /dev/null > /dev/null 2>&1 && echo $(1))
# Debian 12's gcc, which also builds the image and the ARM64 program, has only a
# draft of C23.  Since gcc 15, {0} clears only the first member of a union.
STANDARD := $(or $(call if_known,-std=c23),-std=c2x)
UNIONS := $(call if_known,-fzero-init-padding-bits=unions)
WARN := -Wall -Wextra -Wpedantic -Wshadow -Wconversion -Wundef -Wvla \
    -Wformat=2 -Wstrict-prototypes -Wmissing-prototypes -Wunused-const-variable
# Our constants are enums, and some take part in floating-point arithmetic.
WARN += $(if $(findstring clang,$(CC)),-Wno-enum-float-conversion)
# A newer compiler has new warnings, which must not keep a user from the program.
# For all other goals, a warning is an error.  WERROR=0 or 1 overrides that.
USER_GOALS := all run install uninstall deb debhelper static stripped wheel image deps clean $(BIN)
WERROR := $(if $(filter-out $(USER_GOALS),$(MAKECMDGOALS)),1,0)
IS_STRICT := $(filter-out 0,$(WERROR))
WARN += $(if $(IS_STRICT),-Werror)
INCLUDE := $(patsubst -I%,-isystem %,$(if $(RAFT),-I$(RAFT_DIR)/usr/include) \
    $(shell pkg-config --cflags-only-I $(LUA_PKG) $(if $(RAFT),,raft) 2> /dev/null))
# With ASan, gcc needs 60 % more time for -O1 -g than for -Og -g1.
# ASan misses variables that were never set; a pattern makes their use fail.
SAN_OPT := $(if $(filter address%,$(SAN)),-Og -g1 -ftrivial-auto-var-init=pattern,-O1 -g)
OPT := $(if $(SAN),$(SAN_OPT) -fno-omit-frame-pointer -fno-sanitize-recover=all \
    -fsanitize=$(SAN),-O2 -g1 -D_FORTIFY_SOURCE=2 -fstack-protector-strong)
CFLAGS := $(STANDARD) -D_GNU_SOURCE $(OPT) $(WARN) -fPIE -pthread \
    -ffunction-sections -fdata-sections -Icore -Ibuild/gen $(INCLUDE)
# gcc clears and copies structs of a few hundred bytes with `rep` instructions,
# whose start takes longer than a call of memset() or memcpy().
TUNE := $(call if_known,-mstringop-strategy=libcall)
# gcc compiles ASan's checks a fifth faster as calls.
TUNE += $(if $(filter address%,$(SAN)),$(if $(findstring gcc,$(CC)), \
    --param asan-instrumentation-with-call-threshold=0))
LTO := $(if $(SAN),,$(if $(findstring gcc,$(CC)),-flto=auto --param max-inline-insns-auto=60))

# Linking.
LDFLAGS := -pie -pthread -Wl,--gc-sections -Wl,--as-needed -Wl,-z,relro,-z,now \
    $(if $(SAN),-fsanitize=$(SAN),-static-libgcc)
# gold links the hundreds of unit tests in a third of the time.
QUICK_LINKER := $(if $(shell command -v ld.gold),-fuse-ld=gold)
LIBC := -lc -lm -ldl -lrt -lpthread
libs = $(filter-out $(LIBC),$(filter -L% -l%,$(shell pkg-config --libs $(1))))
# Replaces each -lNAME of the flags $(1) by its archive, if the system has one.
# It asks the distribution's compiler: a release must name the licence of libstdc++.
archives = $(foreach l,$(1),$(firstword $(if $(SAN),,$(foreach n,$(patsubst -l%,lib%,$(filter -l%,$(l))), \
    $(wildcard $(patsubst -L%,%/$(n).a,$(filter -L%,$(1)))) \
    $(filter /%,$(shell PATH=/usr/bin:$$PATH; \
        $(CC) -print-file-name=$(n).a; $(CC) -print-file-name=$(n)_a.a)))) $(l)))

# The goals listed here compile nothing themselves, or call make again after
# scripts/deps.  They must work on a machine that has no libraries yet.
NEEDS_LIBRARIES := $(filter-out bench help deps clean run test test-more test-all test-downloads \
    fmt tidy debian deb package-test static wheel image release container-test arm64-test,$(or $(MAKECMDGOALS),all))
ifneq ($(NEEDS_LIBRARIES),)
ifeq ($(RAFT)$(shell pkg-config --exists 'raft >= 0.22.1' 'raft < 0.23' 2>&1 || echo no),no)
$(error there is no libraft >= 0.22.1 and < 0.23 here: run make deps)
endif
LIBS := $(call archives,$(call libs,$(LUA_PKG) $(if $(RAFT),,raft))) $(RAFT) $(if $(ALL_STATIC), \
    $(call archives,$(sort $(call libs,--static $(PKGS)) -lhttp_parser -lmd -lstdc++)), \
    $(call libs,$(PKGS)) -lhttp_parser)
ifneq ($(and $(ALL_STATIC),$(filter -l%,$(LIBS))),)
$(error STATIC=1 needs $(patsubst -l%,lib%.a,$(filter -l%,$(LIBS))): install these archives, or build without STATIC)
endif
# The libraries that the program loads at their first call: see core/base/libraries.h.
LAZY := $(if $(SAN)$(ALL_STATIC),,$(if $(filter x86_64-%,$(shell $(CC) -dumpmachine)), \
    $(filter /%,$(foreach l,ssl crypto cjose snappy edit,$(shell $(CC) -print-file-name=lib$(l).so)))))
LAZY_FLAGS := '-Wl,--export-dynamic-symbol=rl_*'
# Programs are linked again when this text changes.  It has checksums, because
# dpkg gives an updated archive the date of its package, which may be long past.
LINKED := $(strip $(LDFLAGS) $(LIBS) $(shell cksum $(filter %.a,$(LIBS)) < /dev/null))
ifneq ($(LINKED),$(shell cat $(OUT)/linked 2> /dev/null))
.PHONY: $(OUT)/linked
endif
endif
$(OUT)/linked: $(filter %.a,$(LIBS))
	@mkdir -p $(@D) && echo '$(LINKED)' > $@

# Recipes.  The argument of `compile` and `link` has further flags.
say = $(if $(V),,@echo "$(1)";) mkdir -p $(@D) &&
compile = $(call say,cc $<) $(CC) $(CFLAGS) $(UNIONS) $(TUNE) $(1) -MMD -MP -c -o $@ $< $(note_warnings)
# Compiles the sources $(1) together, with the further flags $(2).  The warning finds
# a static function that would get a later file's calls of an exported one.
compile_unit = $(call say,cc $@) scripts/make/unit $@ '$(1)' \
    $(CC) $(CFLAGS) $(UNIONS) $(TUNE) -Wredundant-decls $(2) $(note_warnings)
# An object that was built despite warnings has them in OBJECT.warnings.  With
# -Werror only these objects are compiled again, so no warning is overlooked.
note_warnings = $(if $(IS_STRICT),&& rm -f $@.warnings,2> $@.warnings; status=$$?; \
    if [ -s $@.warnings ]; then cat $@.warnings >&2; else rm -f $@.warnings; fi; exit $$status)
.PHONY: compile-again
$(if $(IS_STRICT),$(basename $(shell find $(OBJ) -name '*.o.warnings' 2> /dev/null))): compile-again
link = $(call say,ld $@) $(CC) $(LDFLAGS) -o $@ $(filter %.o,$^) \
    -Wl,--start-group $(filter %.a,$^) $(LIBS) $(LIBC) $(1) -Wl,--end-group
