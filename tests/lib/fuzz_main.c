/* fuzz_main.c - takes the place of libFuzzer in the gate, which has no clang.
 *
 * It gives a fuzzer the empty input, and then each file that is named. */
#include "base/must.h"

#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes);

/* The block has the size of the file, so that ASan sees a read beyond it. */
static void fuzz_file(const char *path)
{
    FILE *file = fopen(path, "rb");
    struct stat status;
    uint8_t *data;
    size_t bytes;

    must(file != NULL && fstat(fileno(file), &status) == 0);
    bytes = (size_t)status.st_size;
    data = malloc(bytes > 0 ? bytes : 1);
    must(data != NULL && fread(data, 1, bytes, file) == bytes);
    fclose(file);
    LLVMFuzzerTestOneInput(data, bytes);
    free(data);
}

int main(int argc, char **argv)
{
    LLVMFuzzerTestOneInput((const uint8_t *)"", 0);
    for (int i = 1; i < argc; i++) {
        fprintf(stderr, "input: %s\n", argv[i]);
        fuzz_file(argv[i]);
    }
    return 0;
}
