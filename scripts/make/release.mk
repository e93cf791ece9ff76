# Parts of the build that matter when the program goes to other machines.

# `make` alone does not run scripts/deps, but must name an old library too.
ifneq ($(NEEDS_LIBRARIES),)
ifneq ($(shell scripts/deps versions || echo no),)
$(error a library is too old)
endif
endif

# The commit is in no archive, so a new one links no unit test again.
$(BIN) $(BIN)-without-stubs $(OBJ)/tests/planted/program.o: $(OBJ)/commit.o
$(OBJ)/commit.o: build/gen/commit.c
	$(call compile)

ifneq ($(ALL_STATIC),)
$(BIN) $(BIN)-without-stubs: $(OBJ)/find_object.o
endif
$(OBJ)/find_object.o: scripts/make/find_object.c
	$(call compile)
