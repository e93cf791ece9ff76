/* Signatures, against the examples in AWS's manual of S3. */
#include "io/store/store_sign_core.h"

#include "lib/fixture.h"

#define TIME "20130524T000000Z"
#define HOST "examplebucket.s3.amazonaws.com"
#define START                                                                  \
    "AWS4-HMAC-SHA256 Credential=AKIAIOSFODNN7EXAMPLE/20130524/us-east-1/s3/"  \
    "aws4_request, SignedHeaders="

static void expect(struct store_signed request, const char *expected)
{
    const struct store_keys keys = {
        .access_key = "AKIAIOSFODNN7EXAMPLE",
        .secret_key = "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY"};
    struct arena arena = {0};

    request.time = TIME;
    request.region = "us-east-1";
    assert_string_equal(store_sign(&request, &keys, &arena), expected);
    arena_reset(&arena);
}

static void a_get_is_signed_as_aws_does_it(void **state)
{
    const char *hash =
        "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855";
    const struct store_header headers[] = {{"host", HOST},
                                           {"range", "bytes=0-9"},
                                           {"x-amz-content-sha256", hash},
                                           {"x-amz-date", TIME}};

    expect((struct store_signed){.method = "GET",
                                 .path = "/test.txt",
                                 .headers = headers,
                                 .header_count = ARRAY_COUNT(headers),
                                 .content_hash = hash},
           START
           "host;range;x-amz-content-sha256;x-amz-date, Signature="
           "f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41");
}

static void a_put_is_signed_as_aws_does_it(void **state)
{
    const char *hash =
        "44ce7dd67c959e0d3524ffac1771dfbba87d2b6b4b4e99e42034a8b803f8b072";
    const struct store_header headers[] = {
        {"date", "Fri, 24 May 2013 00:00:00 GMT"},
        {"host", HOST},
        {"x-amz-content-sha256", hash},
        {"x-amz-date", TIME},
        {"x-amz-storage-class", "REDUCED_REDUNDANCY"}};

    expect((struct store_signed){.method = "PUT",
                                 .path = "/test%24file.text",
                                 .headers = headers,
                                 .header_count = ARRAY_COUNT(headers),
                                 .content_hash = hash},
           START
           "date;host;x-amz-content-sha256;x-amz-date;"
           "x-amz-storage-class, Signature="
           "98ad721746da40c64f1a55b78f14c238d841ea1380cd77a1b5971af0ece108bd");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_get_is_signed_as_aws_does_it),
        cmocka_unit_test(a_put_is_signed_as_aws_does_it),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
