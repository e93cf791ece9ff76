# Packs the web console into one generated source.  esbuild joins our modules
# into main.js, and minifies them and the libraries.

WEB := core/server/console/web
WEB_OUT := build/gen/server/console/web
WEB_PACKAGES := libjs-chart.js libjs-codemirror
MINIFY := --minify
ESBUILD := esbuild --log-level=error --preserve-symlinks $(MINIFY)
WEB_SOURCES := $(sort $(shell find $(WEB) -type f ! -name '*.md' 2> /dev/null))
WEB_MANUAL := $(wildcard core/docs/*.md core/docs/reference/*.md plugins/*.md)
web_libraries = $(shell awk '/^[a-z]/ { print $(1) }' $(WEB)/libraries.txt 2> /dev/null)
WEB_LIBRARIES := $(call web_libraries,$$2)
WEB_MISSING := $(strip $(filter-out $(wildcard $(WEB_LIBRARIES)),$(WEB_LIBRARIES)) \
    $(if $(shell command -v esbuild),,esbuild))

# The console's files, each as URL=FILE: Debian's libraries, their licences, the manual, and ours.
WEB_FILES := $(if $(WEB_MISSING),,$(call web_libraries,$$1 "=$(WEB_OUT)" $$2) \
    $(addprefix licences.txt=,$(wildcard $(WEB_PACKAGES:%=/usr/share/doc/%/copyright))) \
    $(foreach f,$(WEB_MANUAL),manual/$(f)=$(f)) \
    $(foreach f,main.js main.css,$(f)=$(WEB_OUT)/$(f)) \
    $(foreach f,$(filter %.html %.svg $(WEB)/pages/%.css,$(WEB_SOURCES)),$(f:$(WEB)/%=%)=$(f)))

# The list changes when a file is removed, and when dpkg updates a library.
WEB_LIST := $(strip $(WEB_FILES) $(MINIFY) $(if $(WEB_FILES),$(shell cat $(WEB_LIBRARIES) < /dev/null | cksum)))
ifneq ($(WEB_LIST),$(shell cat build/gen/server/console/list 2> /dev/null))
.PHONY: build/gen/server/console/list
endif
build/gen/server/console/list:
	@mkdir -p $(@D) && echo '$(WEB_LIST)' > $@

GEN_server/console := build/gen/server/console/packed.c
build/gen/server/console/packed.c: scripts/gen/embed.lua build/gen/server/console/list $(WEB_SOURCES) $(WEB_MANUAL)
ifeq ($(WEB_MISSING),)
	@$(ESBUILD) --bundle --format=esm --outdir=$(WEB_OUT) $(WEB)/main.js $(WEB)/main.css
	@$(ESBUILD) --outbase=/ --outdir=$(WEB_OUT) $(WEB_LIBRARIES)
else
	@echo "build: no web console: $(firstword $(WEB_MISSING)) is missing (Debian: $(WEB_PACKAGES) esbuild)" >&2
endif
	@$(LUA) $< --gzip console_packed server/console/packed.h $@ $(WEB_FILES)
