/* schemas.c - the time to check and to decode one value by its schema.
 *
 *   schemas TYPE FORM VALUE ROUNDS      FORM and VALUE are in Base64
 *
 * Prints the microseconds of CPU time for both, and the value's JSON. */
#include "base/base64.h"
#include "base/must.h"
#include "metadata/model/registry_core.h"
#include "plugin/format/decoder.h"

#include <stdio.h>
#include <stdlib.h>
#include <time.h>

static void print_us_each(clock_t start, long rounds)
{
    printf("%f ",
           (double)(clock() - start) * 1e6 / CLOCKS_PER_SEC / (double)rounds);
}

int main(int argc, char **argv)
{
    struct registry_schema schema = {.id = 1, .fingerprint = STR_LIT("01")};
    struct arena input = {0};
    struct arena output = {0};
    struct str json = STR_LIT("");
    struct str value;
    struct why why;
    clock_t start = clock();
    long rounds;

    must(argc == 5 && registry_type_of(str_of(argv[1]), &schema.type));
    must(base64_read(str_of(argv[2]), &input, &schema.form));
    must(base64_read(str_of(argv[3]), &input, &value));
    rounds = strtol(argv[4], NULL, 10);
    for (long i = 0; i < rounds; i++) {
        must(decoder_check(&schema, value, &why) == ERR_NONE);
    }
    print_us_each(start, rounds);
    start = clock();
    for (long i = 0; i < rounds; i++) {
        arena_reset(&output);
        must(decoder_json(&schema, value, &output, &json, &why) == ERR_NONE);
    }
    print_us_each(start, rounds);
    printf("%.*s\n", STR_ARG(json));
    arena_reset(&output);
    arena_reset(&input);
    return 0;
}
