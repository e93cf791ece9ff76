# Generated sources, in build/gen.  All build folders share them.
# GEN_<folder> lists the generated sources of that folder of core/.

# These must exist before a C file is compiled or linted.  wire.mk stands for the
# headers of all messages.
GEN_HEADERS := $(addprefix build/gen/,base/errors.h wire.mk metadata/model/row_kinds.h tools/sql/live_tables.h)

GEN_base := build/gen/base/errors.c
build/gen/base/%.h build/gen/base/%.c: schema/%.lua scripts/gen/errgen.lua
	@mkdir -p $(@D) && $(LUA) scripts/gen/errgen.lua $< build/gen/base/$*

# The file changes only with the commit.  It stays if git refuses to name one, as it
# does when root installs from a user's clone.
COMMIT := $(shell scripts/make/commit)
COMMIT_SOURCE := const char version_commit[] = "$(COMMIT)";
ifneq ($(COMMIT_SOURCE),$(shell cat build/gen/commit.c 2> /dev/null))
ifneq ($(COMMIT) $(wildcard .git),unknown .git)
.PHONY: build/gen/commit.c
endif
endif
build/gen/commit.c:
	@mkdir -p $(@D) && echo '$(COMMIT_SOURCE)' > $@

# Only the wire generator knows the names of its files, so wire.mk sets GEN_wire.
WIRE := $(sort $(wildcard schema/wire/*.wire schema/commands/*.wire))
build/gen/wire.mk: scripts/gen/wiregen.lua scripts/gen/wireschema.lua $(WIRE)
	@mkdir -p build/gen/wire && $(LUA) scripts/gen/wiregen.lua build/gen/wire $(WIRE)
	@echo GEN_wire := build/gen/wire/*.c > $@
ifneq ($(NEEDS_LIBRARIES),)
-include build/gen/wire.mk
endif

build/gen/metadata/model/row_kinds.h: scripts/gen/rowgen.lua schema/rows.sql
	@mkdir -p $(@D) && $(LUA) $^ $@
build/gen/tools/sql/live_tables.h: scripts/gen/livegen.lua schema/live.sql
	@mkdir -p $(@D) && $(LUA) $^ $@

# The files that are embedded.  The list changes when one of them is removed.
MIGRATIONS := $(wildcard schema/meta/*.sql)
SHIPPED := $(filter-out %_test.lua,$(wildcard plugins/*.lua plugins/lib/*.lua))
REGISTRY_LUA := $(filter-out %.d.lua,$(wildcard core/plugin/registry/lib/*.lua))
TEMPLATES := $(wildcard core/tools/plugin/templates/*.lua)
EMBEDDED := $(strip $(MIGRATIONS) $(SHIPPED) $(REGISTRY_LUA) $(TEMPLATES))
ifneq ($(EMBEDDED),$(file < build/gen/embedded))
.PHONY: build/gen/embedded
endif
build/gen/embedded:
	@mkdir -p $(@D) && echo '$(EMBEDDED)' > $@

GEN_metadata/db := build/gen/metadata/db/schema.c
build/gen/metadata/db/schema.c: scripts/gen/embed.lua build/gen/embedded $(MIGRATIONS)
	@mkdir -p $(@D) && $(LUA) $< schema_migrations metadata/db/schema.h $@ $(MIGRATIONS)

GEN_server/admin := build/gen/server/admin/texts.c
build/gen/server/admin/texts.c: scripts/gen/embed.lua core/docs/reference/sql.md schema/live.sql
	@mkdir -p $(@D) && $(LUA) $< sql_texts server/admin/texts.h $@ $(filter-out $<,$^)

GEN_plugin/host := build/gen/plugin/host/shipped.c
build/gen/plugin/host/shipped.c: scripts/gen/embed.lua build/gen/embedded $(SHIPPED)
	@mkdir -p $(@D) && $(LUA) $< --paths plugin_shipped_texts plugin/host/plugin_shipped.h $@ $(SHIPPED)

# The files that a Protobuf schema can import without a reference, less their comments.
PROTO_INCLUDE ?= /usr/include
PROTOS := $(patsubst %,google/protobuf/%.proto,any api descriptor duration empty field_mask \
    source_context struct timestamp type wrappers)
$(PROTOS:%=build/gen/%): build/gen/%: $(wildcard $(PROTOS:%=$(PROTO_INCLUDE)/%))
	@test -f $(PROTO_INCLUDE)/$* || { echo "$(PROTO_INCLUDE)/$* is missing:" \
	    "run make deps, which installs libprotobuf-dev, or set PROTO_INCLUDE" >&2; exit 1; }
	@mkdir -p $(@D) && sed -E 's/^ +//; /^(\/\/|$$)/d' $(PROTO_INCLUDE)/$* > $@

GEN_plugin/registry := build/gen/plugin/registry/texts.c
build/gen/plugin/registry/texts.c: scripts/gen/embed.lua build/gen/embedded $(PROTOS:%=build/gen/%) $(REGISTRY_LUA)
	@mkdir -p $(@D) && $(LUA) $< --paths registry_store_texts plugin/registry/registry_store.h $@ \
	    $(filter %.proto,$^) $(REGISTRY_LUA)

GEN_tools/plugin := build/gen/tools/plugin/templates.c
build/gen/tools/plugin/templates.c: scripts/gen/embed.lua build/gen/embedded $(TEMPLATES)
	@mkdir -p $(@D) && $(LUA) $< --paths plugin_templates_files tools/plugin/plugin_templates.h $@ $(TEMPLATES)
