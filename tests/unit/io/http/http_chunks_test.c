/* Contents in chunks, in pieces of every size. */
#include "io/http/http_chunks.h"

#include "lib/fixture.h"

/* Returns the number of bytes that are left over. */
static size_t read_pieces(struct http_chunks *chunks, struct str text,
                          size_t piece, char *content)
{
    size_t at = 0;

    while (at < text.len && chunks->state < HTTP_CHUNKS_WHOLE) {
        struct str input = str_sub(text.ptr + at, MIN(piece, text.len - at));
        struct str data = http_chunks_next(chunks, &input);

        content = mempcpy(content, data.ptr, data.len);
        at = (size_t)(input.ptr - text.ptr);
    }
    *content = '\0';
    return text.len - at;
}

static void a_content_ends_before_the_next_request(void **state)
{
    const struct str text =
        STR_LIT("2\r\n\r\n\r\n000000000000000A ;a=\"b\"\r\n0123456789\r\n"
                "b;c\r\nhello world\r\n00\r\nA: b\r\nC:\td\r\n\r\nGET");
    char content[100];

    for (size_t piece = 1; piece <= text.len; piece++) {
        struct http_chunks chunks = {0};

        assert_int_equal(read_pieces(&chunks, text, piece, content), 3);
        assert_int_equal(chunks.state, HTTP_CHUNKS_WHOLE);
        assert_string_equal(content, "\r\n0123456789hello world");
    }
}

static void ambiguous_chunks_are_broken(void **state)
{
    static const char *const texts[] = {"\r\n",
                                        ";a\r\n",
                                        " 1",
                                        "1 1",
                                        "-1",
                                        "0x1",
                                        "10000000000000000",
                                        "1\n",
                                        "1\r\r",
                                        "1;a\n",
                                        "1\r\nab",
                                        "1\r\na\n",
                                        "1\r\na\r\n\r\n",
                                        "0\r\n\n",
                                        "0\r\nA: b\n"};
    char content[100];

    for (size_t i = 0; i < ARRAY_COUNT(texts); i++) {
        struct http_chunks chunks = {0};

        read_pieces(&chunks, str_of(texts[i]), 100, content);
        if (chunks.state != HTTP_CHUNKS_BROKEN) {
            fail_msg("text %zu was accepted", i);
        }
    }
}

static void extensions_and_trailers_share_a_limit(void **state)
{
    struct http_chunks chunks = {0};
    char content[100];

    for (int i = 0; i < HTTP_CHUNKS_IGNORED_BYTES_MAX / 2; i++) {
        read_pieces(&chunks, STR_LIT("1;x\r\na\r\n"), 100, content);
    }
    assert_int_equal(chunks.state, HTTP_CHUNKS_SIZE);
    read_pieces(&chunks, STR_LIT("0\r\nA"), 100, content);
    assert_int_equal(chunks.state, HTTP_CHUNKS_BROKEN);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_content_ends_before_the_next_request),
        cmocka_unit_test(ambiguous_chunks_are_broken),
        cmocka_unit_test(extensions_and_trailers_share_a_limit),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
