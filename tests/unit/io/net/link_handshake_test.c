/* The proof of the secret, message by message. */
#include "io/net/link_handshake.h"

#include "lib/fixture.h"

static struct link_handshake dialler;
static struct link_handshake acceptor;
static struct link_handshake_message message; /* the last one that was sent */

static enum link_fault deliver(struct link_handshake *to)
{
    struct link_handshake_message in = message;

    return link_handshake_take(to, str_sub(in.bytes, in.count), &message);
}

static void begin(uint8_t acceptor_nonce)
{
    dialler = (struct link_handshake){
        .is_dialler = true,
        .key = {9},
        .nonce = {1},
        .self = {
            .node = 1, .to = 2, .purpose = 3, .shard = 4, .address = "a:1"}};
    acceptor = (struct link_handshake){.key = {9},
                                       .nonce = {acceptor_nonce},
                                       .self = {.node = 2, .cluster_id = "B"}};
    link_handshake_greet(&dialler, &message);
}

/* Leaves the dialler's proof in message. */
static void greet(uint8_t acceptor_nonce)
{
    begin(acceptor_nonce);
    assert_int_equal(deliver(&acceptor), LINK_OK);
    assert_int_equal(deliver(&dialler), LINK_OK);
    assert_false(dialler.is_done || acceptor.is_done);
}

static void both_ends_learn_who_the_other_is(void **state)
{
    greet(2);
    assert_int_equal(deliver(&acceptor), LINK_OK);
    assert_int_equal(deliver(&dialler), LINK_OK);
    assert_true(dialler.is_done && acceptor.is_done && message.count == 0);
    assert_int_equal(acceptor.peer.purpose, 3);
    assert_int_equal(acceptor.peer.shard, 4);
    assert_string_equal(acceptor.peer.address, "a:1");
    assert_string_equal(dialler.peer.cluster_id, "B");
}

static void a_proof_with_any_changed_byte_gets_only_a_refusal(void **state)
{
    greet(2);
    for (size_t i = 0, count = message.count; i < count; i++) {
        greet(2);
        message.bytes[i] ^= 1;
        assert_int_equal(deliver(&acceptor), LINK_WRONG_SECRET);
        assert_int_equal(message.count, 1);
    }
}

static void a_proof_of_another_connection_is_refused(void **state)
{
    struct link_handshake_message earlier;

    greet(2);
    earlier = message;
    greet(3);
    message = earlier;
    assert_int_equal(deliver(&acceptor), LINK_WRONG_SECRET);
}

static void an_echo_does_not_prove_the_secret(void **state)
{
    begin(2);
    assert_int_equal(deliver(&dialler), LINK_OK);
    assert_int_equal(deliver(&dialler), LINK_WRONG_SECRET);
}

static void both_ends_hear_of_another_version(void **state)
{
    begin(2);
    message.bytes[4]++;
    assert_int_equal(deliver(&acceptor), LINK_WRONG_VERSION);
    assert_int_equal(deliver(&dialler), LINK_WRONG_VERSION);
}

static void a_level_that_one_end_does_not_support_is_refused(void **state)
{
    begin(2);
    dialler.self.level = 9;
    acceptor.self.supported_level = 8;
    link_handshake_greet(&dialler, &message);
    assert_int_equal(deliver(&acceptor), LINK_WRONG_VERSION);
    assert_int_equal(deliver(&dialler), LINK_WRONG_VERSION);

    begin(2);
    acceptor.self.level = 8;
    dialler.self.supported_level = 7;
    assert_int_equal(deliver(&acceptor), LINK_OK);
    assert_int_equal(deliver(&dialler), LINK_WRONG_VERSION);
    assert_int_equal(deliver(&acceptor), LINK_WRONG_VERSION);

    begin(2);
    acceptor.self.level = 8;
    dialler.self.supported_level = 8;
    assert_int_equal(deliver(&acceptor), LINK_OK);
    assert_int_equal(deliver(&dialler), LINK_OK);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(both_ends_learn_who_the_other_is),
        cmocka_unit_test(a_proof_with_any_changed_byte_gets_only_a_refusal),
        cmocka_unit_test(a_proof_of_another_connection_is_refused),
        cmocka_unit_test(an_echo_does_not_prove_the_secret),
        cmocka_unit_test(both_ends_hear_of_another_version),
        cmocka_unit_test(a_level_that_one_end_does_not_support_is_refused),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
