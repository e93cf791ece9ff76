/* SCRAM: the example of RFC 7677, both sides together, and real clients' forms.
 */
#include "base/scram.h"

#include "base/base64.h"
#include "lib/fixture.h"

static const uint8_t CLIENT_RANDOM[SCRAM_RANDOM_BYTES] = {1};
static const uint8_t SERVER_RANDOM[SCRAM_RANDOM_BYTES] = {2};

static struct arena arena;

static int free_arena(void **state)
{
    arena_reset(&arena);
    return 0;
}

static struct scram_keys keys_of(enum scram_mechanism mechanism,
                                 const char *password)
{
    struct scram_keys keys;

    scram_keys_of_password(mechanism, str_of(password), STR_LIT("salt"),
                           SCRAM_ITERATIONS_MIN, &keys);
    return keys;
}

static void the_example_of_rfc_7677_passes(void **state)
{
    const char *nonce = "rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0";
    struct scram_server server;
    struct scram_keys keys;
    struct str salt;

    assert_true(
        base64_read(STR_LIT("W22ZaJ0SNY7soEsUEjb6gQ=="), &arena, &salt));
    scram_keys_of_password(SCRAM_SHA_256, STR_LIT("pencil"), salt, 4096, &keys);
    assert_true(scram_server_read_first(
        &server, STR_LIT("n,,n=user,r=rOprNGfwEbeRWgbNEkqO"), &arena));
    server.nonce = str_of(nonce);
    server.first =
        arena_printf(&arena, "r=%s,s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096", nonce);
    assert_true(scram_server_read_final(
        &server,
        arena_printf(&arena, "c=biws,r=%s,p=%s", nonce,
                     "dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ="),
        &arena));
    assert_true(scram_server_verify(&server, &keys));
    assert_string_equal(scram_server_final(&server, &keys, &arena).ptr,
                        "v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=");
}

static bool log_in(const struct scram_keys *keys, const char *password)
{
    struct scram_client client;
    struct scram_server server;
    struct str message = scram_client_first(
        &client, keys->mechanism, STR_LIT("a,b=2C"), CLIENT_RANDOM, &arena);

    assert_true(scram_server_read_first(&server, message, &arena));
    assert_string_equal(server.user.ptr, "a,b=2C");
    message = scram_server_first(&server, keys, SERVER_RANDOM, &arena);
    assert_true(scram_client_final(&client, str_of(password), message, &arena,
                                   &message));
    assert_true(scram_server_read_final(&server, message, &arena));
    message = scram_server_final(&server, keys, &arena);
    assert_int_equal(scram_client_verify(&client, message),
                     scram_server_verify(&server, keys));
    return scram_server_verify(&server, keys);
}

static void both_sides_accept_only_the_right_password(void **state)
{
    struct scram_keys small = keys_of(SCRAM_SHA_256, "p\xc3\xa4ss");
    struct scram_keys large = keys_of(SCRAM_SHA_512, "p\xc3\xa4ss");

    assert_true(log_in(&small, "p\xc3\xa4ss"));
    assert_true(log_in(&large, "p\xc3\xa4ss"));
    assert_false(log_in(&small, "pass"));
    assert_false(log_in(&large, ""));
}

static void first_messages_are_read_as_clients_send_them(void **state)
{
    static const char *const cases[][2] = {{"n,,n=a=2Cb=3Dc,r=x", "a,b=c"},
                                           {"n,,n=a,b=c,r=x", "a,b=c"},
                                           {"n,a=bob,n=bob,r=x", "bob"},
                                           {"y,,n=bob,r=x,k=v", "bob"},
                                           {"n,a=boss,n=bob,r=x", NULL},
                                           {"p=tls-unique,,n=bob,r=x", NULL},
                                           {"n,,m=must,n=bob,r=x", NULL},
                                           {"n,,n=,r=x", NULL},
                                           {"n,,n=bob,r=", NULL},
                                           {"n,,n=bob,r=a b", NULL},
                                           {"n,,n=bob", NULL},
                                           {"", NULL}};

    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        struct scram_server server;
        bool is_read =
            scram_server_read_first(&server, str_of(cases[i][0]), &arena);

        assert_int_equal(is_read, cases[i][1] != NULL);
        if (is_read) {
            assert_string_equal(server.user.ptr, cases[i][1]);
        }
    }
}

static bool reads_final(const char *binding, const char *before,
                        bool has_server_nonce)
{
    struct scram_keys keys = {.mechanism = SCRAM_SHA_256};
    struct scram_server server;

    assert_true(
        scram_server_read_first(&server, STR_LIT("n,,n=u,r=own"), &arena));
    scram_server_first(&server, &keys, SERVER_RANDOM, &arena);
    return scram_server_read_final(
        &server,
        arena_printf(&arena, "c=%s,r=%s%s,p=AAAA", binding, before,
                     has_server_nonce ? server.nonce.ptr : ""),
        &arena);
}

static void two_final_nonces_are_accepted_and_no_other(void **state)
{
    assert_true(reads_final("biws", "", true));
    assert_true(reads_final("biws", "own", true));
    assert_false(reads_final("biws", "ownown", true));
    assert_false(reads_final("biws", "xyz", true));
    assert_false(reads_final("biws", "own", false));
    assert_false(reads_final("eSws", "", true));
}

static void a_client_refuses_a_weak_or_foreign_challenge(void **state)
{
    struct scram_client client;
    struct str out;

    scram_client_first(&client, SCRAM_SHA_256, STR_LIT("u"), CLIENT_RANDOM,
                       &arena);
    assert_false(scram_client_final(
        &client, STR_LIT("p"),
        arena_printf(&arena, "r=%sx,s=AAAA,i=1", client.nonce.ptr), &arena,
        &out));
    assert_false(scram_client_final(
        &client, STR_LIT("p"), STR_LIT("r=other,s=AAAA,i=4096"), &arena, &out));
    assert_false(scram_client_verify(&client, STR_LIT(",")));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_example_of_rfc_7677_passes),
        cmocka_unit_test(both_sides_accept_only_the_right_password),
        cmocka_unit_test(first_messages_are_read_as_clients_send_them),
        cmocka_unit_test(two_final_nonces_are_accepted_and_no_other),
        cmocka_unit_test(a_client_refuses_a_weak_or_foreign_challenge),
    };

    return cmocka_run_group_tests(tests, NULL, free_arena);
}
