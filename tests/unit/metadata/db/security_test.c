/* The commands of security and of the schema registry, and their tables. */
#include "metadata/model/auth_change_core.h"
#include "metadata/model/seal_key.h"
#include "lib/fixture.h"
#include "metadata/db/db.h"
#include <sqlite3.h>

enum { SEAL_ID = 7 };

struct world {
    struct state state;
    struct rows rows;
    struct arena arena;
    char folder[FIXTURE_PATH_BYTES];
    const char *path;
};

static enum err apply(struct world *w, struct command command)
{
    struct state_entry entry = {.index = w->state.index + 1, .term = 1};
    struct state_result result;
    enum err err;

    assert_int_equal(command_encode(&command, STATE_SCHEMA_VERSION, &w->arena,
                                    &entry.command),
                     ERR_NONE);
    assert_int_equal(state_apply(&w->state, &entry, &w->rows, &result, NULL),
                     ERR_NONE);
    err = result.err;
    state_result_fini(&result);
    return err;
}

static enum err change(struct world *w,
                       struct command_change_security_change *changes,
                       size_t count)
{
    return apply(
        w, (struct command){.type = COMMAND_CHANGE_SECURITY,
                            .change_security = {.changes = changes,
                                                .changes_count = (int32_t)count,
                                                .seal_id = SEAL_ID}});
}

static enum err create_key(struct world *w)
{
    static const char key[SEAL_KEY_BYTES];

    return apply(w, (struct command){
                        .type = COMMAND_CREATE_SEAL_KEY,
                        .create_seal_key = {.seal_id = SEAL_ID,
                                            .key = str_sub(key, sizeof(key))}});
}

static int setup(void **state)
{
    static struct world w;
    struct topic_settings defaults;

    w = (struct world){0};
    topic_settings_init(&defaults);
    state_init(&w.state, &defaults);
    for (int32_t i = 1; i <= STATE_SCHEMA_VERSION; i++) {
        assert_int_equal(
            apply(&w, (struct command){.type = COMMAND_MIGRATE,
                                       .migrate.schema_version = i}),
            ERR_NONE);
    }
    fixture_folder(w.folder);
    w.path = arena_printf(&w.arena, "%s/meta.db", w.folder).ptr;
    *state = &w;
    return 0;
}

static int teardown(void **state)
{
    struct world *w = *state;

    fixture_remove(w->folder);
    state_fini(&w->state);
    rows_fini(&w->rows);
    arena_reset(&w->arena);
    return 0;
}

/* Writes the rows so far. Gives the result of loading the tables after `edit`.
 */
static enum err reload(struct world *w, const char *edit)
{
    const char *path =
        arena_printf(&w->arena, "%s%zu", w->path, arena_used_bytes(&w->arena))
            .ptr;
    struct state loaded;
    struct file *file;
    sqlite3 *sql;
    enum err err;

    state_store_digest(&w->state, &w->rows);
    assert_int_equal(file_open(disk_real(), path, FILE_CREATE, &file, NULL),
                     ERR_NONE);
    file_close(file);
    assert_int_equal(db_write_file(path, &w->rows, &w->state, NULL), ERR_NONE);
    assert_int_equal(sqlite3_open(path, &sql), SQLITE_OK);
    assert_int_equal(sqlite3_exec(sql, edit, NULL, NULL, NULL), SQLITE_OK);
    sqlite3_close(sql);
    err = db_read_state(path, &loaded, NULL);
    if (err == ERR_NONE) {
        assert_int_equal(state_digest(&loaded), state_digest(&w->state));
        assert_int_equal(loaded.auth->version, w->state.auth->version);
        state_fini(&loaded);
    }
    return err;
}

static struct command_change_security_change everything[] = {
    {.kind = AUTH_SET_MODE, .mode = AUTH_MODE_ENFORCE},
    {.kind = AUTH_ADD_SUPERUSER, .name = {"User:boss", 9}},
    {.kind = AUTH_ADD_ROLE, .name = {"a", 1}, .role = {"us", 2}},
    {.kind = AUTH_ADD_ROLE,
     .name = {"a", 1},
     .role = {"eu", 2},
     .is_declared = true,
     .by = {.file = {"f", 1}, .line = 3}},
    {.kind = AUTH_SET_PASSWORD,
     .name = {"a", 1},
     .sealed = {"\0x", 2},
     .password = {.mechanism = 2,
                  .iterations = 1,
                  .salt = {"\0s", 2},
                  .old_end_ms = 5}},
    {.kind = AUTH_ADD_ACL,
     .acl = {.resource = ACL_GROUP,
             .pattern = ACL_PREFIXED,
             .name = {"\xff", 1},
             .principal = {"User:a", 6},
             .host = {"10.0.0.0/8", 10},
             .operation = ACL_ALL,
             .permission = ACL_DENY}},
    {.kind = AUTH_SET_QUOTA, .quota = {.user = {"*", 1}, .produce = 1}},
    {.kind = AUTH_SET_QUOTA, .quota = {.client_id = {"*", 1}, .consume = 2}},
    {.kind = AUTH_SET_CA, .certificate = {"PEM", 3}, .sealed = {"\0k", 2}},
};

static void the_tables_give_back_what_was_applied(void **state)
{
    struct world *w = *state;
    struct command_change_security_change later[] = {
        {.kind = AUTH_SET_QUOTA, .quota = {.user = {"*", 1}}},
        {.kind = AUTH_REMOVE_ACL, .acl = everything[5].acl},
        {.kind = AUTH_REMOVE_ROLE, .name = {"a", 1}, .role = {"us", 2}},
        {.kind = AUTH_REMOVE_SUPERUSER, .name = {"User:boss", 9}},
        {.kind = AUTH_FORGET_SEALED}};

    assert_int_equal(create_key(w), ERR_NONE);
    assert_int_equal(create_key(w), ERR_EXISTS);
    assert_int_equal(change(w, everything, ARRAY_COUNT(everything)), ERR_NONE);
    assert_int_equal(change(w, everything, ARRAY_COUNT(everything)), ERR_NONE);
    assert_int_equal(auth_user_at(w->state.auth, 0)->passwords[1].old_end_ms,
                     5);
    assert_int_equal(reload(w, ""), ERR_NONE);
    assert_int_equal(change(w, later, ARRAY_COUNT(later)), ERR_NONE);
    assert_int_equal(reload(w, ""), ERR_NONE);
}

static void edited_tables_are_refused(void **state)
{
    static const char *const edits[] = {
        "update security set mode = 'off'", "delete from security",
        "delete from acls",
        "update user_roles set role = 'root' where role = 'eu'"};
    struct world *w = *state;

    assert_int_equal(reload(w, "insert into superusers (principal, declared, "
                               "created_at) values ('User:me', 0, 0)"),
                     ERR_DAMAGED);
    assert_int_equal(create_key(w), ERR_NONE);
    assert_int_equal(change(w, everything, ARRAY_COUNT(everything)), ERR_NONE);
    for (size_t i = 0; i < ARRAY_COUNT(edits); i++) {
        assert_int_equal(reload(w, edits[i]), ERR_DAMAGED);
    }
}

/* It fails at its password, which was sealed with a key that the state lacks.
 */
static void a_refused_batch_leaves_no_trace(void **state)
{
    struct world *w = *state;
    size_t rows = rows_count(&w->rows);

    assert_int_equal(change(w, everything, ARRAY_COUNT(everything)), ERR_BUSY);
    assert_int_equal(rows_count(&w->rows), rows);
    assert_int_equal(w->state.auth->version, 0);
    assert_int_equal(auth_digest(w->state.auth), 0);
}

static void the_registry_is_loaded_unless_it_was_edited(void **state)
{
    static const char *const edits[] = {
        "delete from schema_registry",
        "delete from schema_ids where id = 2",
        "update schema_ids set type = 'XML'",
        "update schemas set text = 'other'",
        "update schema_versions set deleted = 0",
        "update subjects set mode = 'IMPORT'"};
    struct command_change_registry_schema schemas[] = {
        {.id = 1,
         .type = REGISTRY_PROTOBUF,
         .fingerprint = STR_LIT("a"),
         .text = STR_LIT(""),
         .references = STR_LIT("[]"),
         .form = STR_LIT("\0\xff")},
        {.id = 2, .fingerprint = STR_LIT("deleted")}};
    struct command_change_registry_version version = {.subject = STR_LIT("007"),
                                                      .number = 1,
                                                      .schema_id = 1,
                                                      .is_deleted = true};
    struct command_change_registry_subject subject = {.name = STR_LIT("007")};
    struct command command = {.type = COMMAND_CHANGE_REGISTRY,
                              .change_registry = {.last_id = 9,
                                                  .schemas = schemas,
                                                  .schemas_count = 2,
                                                  .versions = &version,
                                                  .versions_count = 1,
                                                  .subjects = &subject,
                                                  .subjects_count = 1}};

    assert_int_equal(apply(*state, command), ERR_NONE);
    assert_int_equal(apply(*state, command), ERR_BUSY);
    assert_int_equal(reload(*state, ""), ERR_NONE);
    for (size_t i = 0; i < ARRAY_COUNT(edits); i++) {
        assert_int_equal(reload(*state, edits[i]), ERR_DAMAGED);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(the_tables_give_back_what_was_applied,
                                        setup, teardown),
        cmocka_unit_test_setup_teardown(edited_tables_are_refused, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(a_refused_batch_leaves_no_trace, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(
            the_registry_is_loaded_unless_it_was_edited, setup, teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
