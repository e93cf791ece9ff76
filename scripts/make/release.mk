# Parts of the build that matter when the program goes to other machines.

# The commit is in no archive, so a new one links no unit test again.
$(BIN) $(BIN)-without-stubs $(OBJ)/tests/planted/program.o: $(OBJ)/commit.o
$(OBJ)/commit.o: build/gen/commit.c
	$(call compile)
