/* chain_verdict.c - applies a hook's answer or failure to one record. */
#include "plugin/host/chain_private.h"

#include "plugin/format/schema_header_core.h"
#include "plugin/host/plugin_private.h"
#include "plugin/host/reason_core.h"
#include "wire/record_edit.h"

static bool chain_verdict_hides_failures(const struct chain_pass *pass)
{
    const struct chain_view *view = pass->run->input->view;

    return view != NULL && !view->keeps_failures;
}

static int64_t chain_verdict_offset(const struct chain_pass *pass)
{
    return pass->run->input->header->base_offset + pass->record.offset_delta;
}

/* Readers discard the records below their offset, so they never wait there. */
static bool chain_verdict_may_stop(const struct chain_pass *pass)
{
    const struct chain_input *input = pass->run->input;
    const struct chain_member *member = pass->member;

    return input->may_stop && !member->is_shadow &&
           chain_verdict_offset(pass) >= input->first_offset &&
           (member->on_error != CHAIN_ON_ERROR_WITHHOLD ||
            member->plugin == NULL);
}

enum chain_on_error chain_verdict_policy(const struct chain_pass *pass)
{
    enum chain_on_error given = pass->member->on_error;
    bool removes =
        given == CHAIN_ON_ERROR_DEAD_LETTER || given == CHAIN_ON_ERROR_DROP;
    bool keeps = given == CHAIN_ON_ERROR_MARK || given == CHAIN_ON_ERROR_PASS;

    if (chain_verdict_hides_failures(pass)) {
        return CHAIN_ON_ERROR_DROP;
    }
    if (pass->is_withheld ||
        (pass->run->is_fetch && !keeps && chain_verdict_may_stop(pass))) {
        return CHAIN_ON_ERROR_STOP;
    }
    if (pass->hook == PLUGIN_DECODE) {
        return CHAIN_ON_ERROR_MARK;
    }
    if (pass->hook == PLUGIN_ON_FETCH) {
        return keeps ? given : CHAIN_ON_ERROR_WITHHOLD;
    }
    return removes || (keeps && pass->hook == PLUGIN_ON_PRODUCE)
               ? given
               : CHAIN_ON_ERROR_REJECT;
}

static enum chain_fate chain_verdict_fate_of(enum chain_on_error policy)
{
    static const enum chain_fate fates[] = {
        [CHAIN_ON_ERROR_REJECT] = CHAIN_REJECT,
        [CHAIN_ON_ERROR_DEAD_LETTER] = CHAIN_DEAD_LETTER,
        [CHAIN_ON_ERROR_DROP] = CHAIN_DROP,
        [CHAIN_ON_ERROR_MARK] = CHAIN_MARKED,
        [CHAIN_ON_ERROR_PASS] = CHAIN_KEEP,
        [CHAIN_ON_ERROR_WITHHOLD] = CHAIN_MARKED,
        [CHAIN_ON_ERROR_STOP] = CHAIN_KEEP};

    return fates[policy];
}

/* Saves pass->record as the new form of the current record. */
static void chain_verdict_save(struct chain_pass *pass)
{
    struct chain_run *run = pass->run;

    if (run->changes == NULL) {
        run->changes = (struct record **)arena_array(
            run->arena, (size_t)run->input->header->record_count,
            sizeof(struct record *));
    }
    if (run->changes[pass->at] == NULL) {
        run->changes[pass->at] = ARENA_NEW(run->arena, struct record);
    }
    *run->changes[pass->at] = pass->record;
    pass->bytes += plugin_record_size(&pass->record);
}

void chain_verdict_strip(struct chain_pass *pass)
{
    struct chain_run *run = pass->run;
    struct record *record = &pass->record;
    struct str id = schema_header_find(record, SCHEMA_KEY).value;

    if (record->headers_count == (str_is_null(id) ? 0 : 1)) {
        return;
    }
    pass->member->tally.changed++;
    if (pass->member->is_shadow) {
        return;
    }
    record->headers.len = 0;
    record->headers_count = 0;
    if (!str_is_null(id)) {
        record_edit_add_header(record, schema_header_name(SCHEMA_KEY), id,
                               run->arena);
    }
    if (run->withheld != NULL && !str_is_null(run->withheld[pass->at])) {
        record_edit_add_header(record, CHAIN_MARK, run->withheld[pass->at],
                               run->arena);
    }
    chain_verdict_save(pass);
}

static void chain_verdict_mark(struct chain_pass *pass, struct str text)
{
    if (pass->bytes > pass->run->input->bytes_max) {
        text.len = 0;
    }
    record_edit_add_header(&pass->record, CHAIN_MARK, text, pass->run->arena);
    chain_verdict_save(pass);
}

/* The text of a mark. Readers do not get an error's text, because it may quote
 * the value that the plugin was meant to hide. */
static struct str chain_verdict_mark_text(const struct chain_pass *pass,
                                          struct str reason, bool is_failure)
{
    if (!is_failure || !pass->run->is_fetch) {
        return reason;
    }
    return pass->hook == PLUGIN_DECODE ? STR_LIT(REASON_DECODE_FAILED)
                                       : STR_LIT(REASON_ON_FETCH_FAILED);
}

static void chain_verdict_set(struct chain_pass *pass, enum chain_fate fate,
                              struct str reason, bool is_failure)
{
    struct chain_run *run = pass->run;
    struct chain_verdict *verdict = &run->verdicts[pass->at];

    pass->member->tally.fates[fate]++;
    if (fate == CHAIN_KEEP || pass->member->is_shadow) {
        return;
    }
    reason = message_keep(&run->reasons, reason);
    if (fate > verdict->fate) { /* of several marks, the first is reported */
        *verdict = (struct chain_verdict){
            .fate = (uint8_t)fate,
            .hook = (uint8_t)pass->hook,
            .is_failure = is_failure,
            .is_too_large = pass->is_too_large,
            .member = (int32_t)(pass->member - run->input->members),
            .reason = reason};
    }
    if (fate == CHAIN_DROP && run->input->view != NULL) {
        run->input->view->is_hidden[pass->at] = true;
    }
    if (fate == CHAIN_MARKED) {
        chain_verdict_mark(pass,
                           chain_verdict_mark_text(pass, reason, is_failure));
    } else if (run->changes != NULL) {
        run->changes[pass->at] = NULL;
    }
}

/* The view that the pass decides for. NULL: none, or the member is a shadow. */
static struct chain_view *chain_verdict_view(const struct chain_pass *pass)
{
    return pass->member->is_shadow ? NULL : pass->run->input->view;
}

static void chain_verdict_halt(struct chain_pass *pass, enum chain_halt halt)
{
    pass->run->input->view->end = pass->at;
    pass->run->input->view->halt = halt;
    pass->is_pending = false;
}

/* Notes the text that readers get for the current value, if there is one. */
static void chain_verdict_withhold(struct chain_pass *pass, struct str text)
{
    struct chain_run *run = pass->run;

    if (str_is_null(pass->record.value)) {
        return;
    }
    pass->member->tally.withheld++;
    if (pass->member->is_shadow) {
        return;
    }
    if (run->withheld == NULL) {
        run->withheld =
            arena_array(run->arena, (size_t)run->input->header->record_count,
                        sizeof(*run->withheld));
    }
    run->withheld[pass->at] = arena_str(run->arena, text);
}

/* Makes the reader wait at the current record, for which a hook has failed. */
static void chain_verdict_stop(struct chain_pass *pass)
{
    struct chain_run *run = pass->run;

    pass->member->tally.stop =
        (struct chain_stop){true, chain_verdict_offset(pass)};
    if (run->input->view != NULL) {
        chain_verdict_halt(pass, CHAIN_HALT_FAILED);
    } else {
        run->end = run->may_cut ? pass->at : 0;
        run->is_stopped = true;
    }
}

void chain_verdict_fail(struct chain_pass *pass, struct str reason)
{
    struct chain_tally *tally = &pass->member->tally;
    enum chain_on_error policy = chain_verdict_policy(pass);
    const struct chain_view *view = chain_verdict_view(pass);

    /* A record that is not pending failed in another member. */
    if (pass->is_pending && tally->failures++ == 0) {
        tally->failed_record = pass->at;
        tally->failure = message_keep(&pass->run->reasons, reason);
    }
    if (pass->is_pending) {
        message_count(&tally->reasons, pass->run->arena,
                      (struct message_group){
                          .reason = message_keep(&pass->run->reasons, reason),
                          .record = pass->at,
                          .key = pass->record.key,
                          .offset = pass->run->is_fetch
                                        ? chain_verdict_offset(pass)
                                        : -1});
    }
    pass->is_pending = false;
    if (policy == CHAIN_ON_ERROR_STOP) {
        chain_verdict_stop(pass);
        return;
    }
    if (policy == CHAIN_ON_ERROR_WITHHOLD) {
        chain_verdict_withhold(pass, STR_LIT(REASON_ON_FETCH_FAILED));
        pass->record.value = STR_NULL;
        pass->record.headers.len = 0; /* the plugin may have to mask them */
        pass->record.headers_count = 0;
    } else if (chain_verdict_hides_failures(pass) && !pass->member->may_hide) {
        /* A topic's plugin keeps the record from a queue or a view. */
        tally->withheld += !str_is_null(pass->record.value);
    }
    chain_verdict_set(pass, chain_verdict_fate_of(policy), reason, true);
    if (view != NULL && view->stops_on_error) {
        chain_verdict_stop(pass);
    }
}

void chain_verdict_overrun(struct chain_pass *pass, struct str reason)
{
    const struct chain_view *view = chain_verdict_view(pass);

    if (view != NULL && chain_verdict_offset(pass) > view->last_try_offset) {
        chain_verdict_halt(pass, CHAIN_HALT_OVERRUN);
    } else {
        chain_verdict_fail(pass, reason);
    }
}

static bool chain_verdict_is_same(struct str a, struct str b)
{
    return a.len == b.len &&
           (a.ptr == b.ptr ||
            (!str_is_null(a) && !str_is_null(b) && str_eq(a, b)));
}

/* Raises if the record grew beyond a limit. MAY_LJMP. */
static void chain_verdict_check_size(struct chain_pass *pass, size_t bytes)
{
    const struct chain_input *input = pass->run->input;
    struct plugin *plugin = pass->member->plugin;
    size_t before = plugin_record_size(&pass->record);
    size_t limit = input->record_bytes_max;

    if (bytes <= before) {
        return;
    }
    /* A record above the limit came compressed, and may still fit that way. */
    if (before > limit) {
        limit += before;
    }
    if (bytes > limit) {
        pass->is_too_large = true;
        plugin_refuse(
            plugin, pass->hook,
            lua_pushfstring(plugin->vm.lua,
                            "made a record of %I bytes; the limit is %I",
                            (lua_Integer)bytes, (lua_Integer)limit));
    }
    if (pass->run->is_fetch && pass->bytes + bytes > input->bytes_max) {
        pass->is_crowded = true;
        plugin_refuse(plugin, pass->hook,
                      lua_pushfstring(plugin->vm.lua,
                                      "grew the batch to more than %I bytes",
                                      (lua_Integer)input->bytes_max));
    }
}

/* A mask such as redact answers with null and a new mark if it cannot read a
 * value. Returns that mark's text, or else null. A view, a queue or a pipeline
 * takes it as the plugin's error. MAY_LJMP. */
static struct str chain_verdict_find_withheld(struct chain_pass *pass,
                                              const struct record *next)
{
    struct plugin *plugin = pass->member->plugin;
    struct str text = pass->run->is_fetch && str_is_null(next->value) &&
                              !str_is_null(pass->record.value) &&
                              !str_eq(pass->record.headers, next->headers)
                          ? reason_last_mark(next)
                          : STR_NULL;

    pass->is_withheld =
        !str_is_null(text) &&
        (chain_verdict_hides_failures(pass) ||
         (pass->run->input->needs_values && chain_verdict_may_stop(pass)));
    if (pass->is_withheld) {
        /* chain_verdict_fail() counts it for a topic's plugin. */
        pass->member->tally.withheld += pass->member->may_hide;
        plugin_refuse(plugin, pass->hook,
                      lua_pushlstring(plugin->vm.lua, text.ptr, text.len));
    }
    return text;
}

static void chain_verdict_replace(struct chain_pass *pass,
                                  const struct record *next)
{
    struct record *record = &pass->record;
    const struct record before = *record;
    struct arena *arena = pass->run->arena;
    struct str withheld = chain_verdict_find_withheld(pass, next);
    bool same_key = chain_verdict_is_same(record->key, next->key);
    bool same_value = chain_verdict_is_same(record->value, next->value);
    bool same_headers = chain_verdict_is_same(record->headers, next->headers);

    if (same_key && same_value && same_headers &&
        record->timestamp_delta == next->timestamp_delta) {
        return;
    }
    if (!same_key && !pass->member->allows_key_change) {
        plugin_refuse(
            pass->member->plugin, pass->hook,
            "changed the key: attach the plugin with allow_key_change = true");
    }
    chain_verdict_check_size(pass, plugin_record_size(next));
    if (!str_is_null(withheld)) {
        chain_verdict_withhold(pass, withheld);
    } else {
        pass->member->tally.changed++;
    }
    if (pass->member->is_shadow) {
        return;
    }
    record->key = same_key ? record->key : arena_str(arena, next->key);
    record->value = same_value ? record->value : arena_str(arena, next->value);
    record->headers =
        same_headers ? record->headers : arena_str(arena, next->headers);
    record->headers_count = next->headers_count;
    record->timestamp_delta = next->timestamp_delta;
    if (pass->hook == PLUGIN_ON_FETCH) {
        reason_hide(&before, record, arena);
    }
    chain_verdict_save(pass);
}

void chain_verdict_apply(struct chain_pass *pass,
                         const struct chain_answer *answer)
{
    enum chain_fate fate = answer->fate;

    if (fate == CHAIN_KEEP) {
        chain_verdict_replace(pass, &answer->record);
    } else if (fate == CHAIN_REJECT &&
               pass->member->on_error != CHAIN_ON_ERROR_PASS) {
        fate = chain_verdict_fate_of(chain_verdict_policy(pass));
    }
    chain_verdict_set(pass, fate, answer->reason, false);
}
