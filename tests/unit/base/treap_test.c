/* The ordered set, against an array. */
#include "base/treap.h"

#include "lib/fixture.h"

static void it_agrees_with_an_array(void **state)
{
    struct treap_node nodes[100];
    bool is_in[100] = {0};
    struct treap tree = {0};
    uint64_t seed = 1;

    for (int round = 0; round < 3000; round++) {
        int key = (int)(fixture_random(&seed) % 100);
        struct treap_node *last = NULL;

        if (is_in[key]) {
            treap_remove(&tree, &nodes[key]);
        } else {
            treap_insert(&tree, &nodes[key], key);
        }
        is_in[key] = !is_in[key];
        for (int i = 0; i < 100; i++) {
            if (is_in[i]) {
                assert_ptr_equal(last ? treap_next(last) : tree.first,
                                 &nodes[i]);
                last = &nodes[i];
            }
            assert_ptr_equal(treap_floor(&tree, i), last);
        }
        assert_ptr_equal(tree.last, last);
    }
}

static void evenly_spaced_keys_give_a_shallow_tree(void **state)
{
    static struct treap_node nodes[20000];
    static const int64_t strides[] = {1, 2, 500, 1024, 6765, 1L << 32};

    for (size_t s = 0; s < ARRAY_COUNT(strides); s++) {
        struct treap tree = {0};
        size_t depths = 0;

        for (size_t i = 0; i < ARRAY_COUNT(nodes); i++) {
            treap_insert(&tree, &nodes[i], (int64_t)i * strides[s]);
        }
        for (size_t i = 0; i < ARRAY_COUNT(nodes); i++) {
            for (struct treap_node *at = &nodes[i]; at; at = at->parent) {
                depths++;
            }
        }
        assert_in_range(depths / ARRAY_COUNT(nodes), 13, 22);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(it_agrees_with_an_array),
        cmocka_unit_test(evenly_spaced_keys_give_a_shallow_tree),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
