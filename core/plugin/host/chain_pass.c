/* chain_pass.c - calls one hook of one serializer for each record of a batch.
 */
#include "plugin/host/chain_private.h"

#include "plugin/host/plugin_private.h"
#include "plugin/lua/watchdog.h"

static bool chain_pass_is_codec(const struct chain_pass *pass)
{
    return pass->hook == PLUGIN_ENCODE || pass->hook == PLUGIN_DECODE;
}

/* Whether a produced batch has grown so much that it is refused as a whole. */
static bool chain_pass_overflows(const struct chain_pass *pass)
{
    return !pass->run->is_fetch && pass->bytes > pass->run->input->bytes_max;
}

/* Whether the records behind the current one stay undecided. */
static bool chain_pass_is_halted(const struct chain_pass *pass)
{
    const struct chain_run *run = pass->run;
    const struct chain_view *view = run->input->view;

    if (view == NULL) {
        return pass->at + 1 >= run->end &&
               run->end < run->input->header->record_count;
    }
    return view->halt != CHAIN_HALT_NONE && pass->at + 1 >= view->end;
}

/* Moves to the next record that the hook must see. */
static bool chain_pass_next(struct chain_pass *pass)
{
    const struct chain_run *run = pass->run;
    const struct chain_view *view = run->input->view;

    pass->is_pending = false;
    pass->is_too_large = false;
    pass->is_crowded = false;
    pass->is_withheld = false;
    while (!chain_pass_overflows(pass) && !chain_pass_is_halted(pass) &&
           record_iter_next(&pass->iter, &pass->record)) {
        const struct chain_verdict *verdict = &run->verdicts[++pass->at];

        if (run->changes != NULL && run->changes[pass->at] != NULL) {
            pass->record = *run->changes[pass->at];
        }
        if (verdict->fate > CHAIN_MARKED || pass->at < run->first ||
            (view != NULL && view->is_hidden[pass->at]) ||
            (str_is_null(pass->record.value) && !pass->takes_null_values &&
             !pass->probes_tombstones)) {
            continue;
        }
        if (verdict->is_failure && verdict->hook == PLUGIN_DECODE) {
            /* A mask could overlook a secret in bytes of another format. */
            chain_verdict_fail(pass, verdict->reason);
            continue;
        }
        pass->member->tally.records++;
        pass->is_pending = true;
        return true;
    }
    return false;
}

static bool chain_pass_is_probe(const struct chain_pass *pass)
{
    return pass->probes_tombstones && str_is_null(pass->record.value);
}

/* Whether the member may hide more of a record than fields of its value. */
static bool chain_pass_may_mask_more(const struct chain_pass *pass)
{
    const struct plugin_manifest *manifest =
        plugin_program_manifest(pass->member->plugin->program);

    return !manifest->hides_only_values &&
           (manifest->hides ||
            (pass->member->may_hide && pass->hook == PLUGIN_ON_FETCH));
}

/* Ends a probe without an answer. The tombstone keeps nothing that a mask might
 * have hidden. It cannot lose its key, so it fails if a mask may change keys.
 */
static void chain_pass_discard(struct chain_pass *pass)
{
    bool is_mask = chain_pass_may_mask_more(pass);

    if (is_mask && !pass->run->is_fetch && pass->member->allows_key_change) {
        chain_verdict_fail(
            pass,
            STR_LIT("the mask may change keys, but needs a value, which a "
                    "tombstone lacks: give the plugin null_values = true"));
        return;
    }
    if (is_mask) {
        chain_verdict_strip(pass);
    }
    pass->member->tally.records--;
    pass->is_pending = false;
}

/* Pushes the hook's first argument. */
static void chain_pass_push_record(lua_State *lua,
                                   const struct chain_pass *pass)
{
    const struct chain_input *input = pass->run->input;
    struct plugin *plugin = pass->member->plugin;

    if (chain_pass_is_codec(pass)) {
        lua_pushlstring(lua, pass->record.value.ptr, pass->record.value.len);
        return;
    }
    *plugin->record = (struct plugin_record){
        .record = pass->record,
        .timestamp = record_timestamp(input->header, &pass->record),
        .stored_in = pass->run->is_fetch ? input->header : NULL,
        .partition = input->partition,
        .is_probe = chain_pass_is_probe(pass),
        .is_there = true};
    lua_rawgeti(lua, LUA_REGISTRYINDEX, plugin->record_ref);
}

/* Arguments: the pass, ctx. */
static int chain_pass_call(lua_State *lua)
{
    struct chain_pass *pass = lua_touserdata(lua, 1);
    struct chain_answer answer;

    while (pass->member->plugin->loop->used_ns < pass->turn_ns &&
           chain_pass_next(pass)) {
        plugin_begin_record(pass->member->plugin,
                            plugin_record_size(&pass->record));
        spelling_end_call(&pass->member->plugin->host.spellings);
        pass->member->plugin->host.has_read_prefixed = false;
        pass->member->plugin->host.has_encoded = false;
        pass->member->plugin->host.has_made_verdict = false;
        plugin_push_hook(pass->member->plugin, pass->hook);
        chain_pass_push_record(lua, pass);
        lua_pushvalue(lua, 2);
        lua_call(lua, 2, 2);
        chain_answer_read(pass, &answer);
        if (chain_pass_is_probe(pass) &&
            (pass->member->plugin->record->needs_value ||
             !str_is_null(answer.record.value))) {
            chain_pass_discard(pass);
        } else {
            plugin_check_verdict(pass->member->plugin,
                                 answer.fate != CHAIN_KEEP);
            chain_verdict_apply(pass, &answer);
        }
        lua_settop(lua, 2);
    }
    return 0;
}

/* Whether the error of a probe lets its tombstone pass. A topic's readers must
 * not wait at stored tombstones that lack what other records have. */
static bool chain_pass_excuses(const struct chain_pass *pass)
{
    return chain_pass_is_probe(pass) &&
           (pass->member->plugin->record->needs_value ||
            (pass->run->is_fetch && !pass->member->may_hide));
}

static bool chain_pass_fail(void *arg, struct str reason, bool is_overrun)
{
    struct chain_pass *pass = arg;

    if (!pass->is_pending) {
        return false;
    }
    if (is_overrun || pass->is_crowded) {
        chain_verdict_overrun(pass, reason);
    } else if (chain_pass_excuses(pass)) {
        chain_pass_discard(pass);
    } else {
        chain_verdict_fail(pass, reason);
    }
    return true;
}

static void chain_pass_fail_rest(struct chain_pass *pass, struct str reason,
                                 bool is_overrun)
{
    while (chain_pass_next(pass)) {
        (void)chain_pass_fail(pass, reason, is_overrun);
    }
}

/* A turn is the time for the whole batch, so a hook within that time keeps one
 * ctx.batch. A shadow must not delay anybody, so it gets no further turn. */
static void chain_pass_take_turn(struct chain_pass *pass)
{
    struct chain_run *run = pass->run;
    const struct chain_input *input = run->input;
    struct plugin *plugin = pass->member->plugin;
    struct plugin_loop loop = {
        .run = chain_pass_call,
        .fail = chain_pass_fail,
        .arg = pass,
        .context = input->context,
        .header = input->header,
        .bytes = MAX(input->payload.len, run->rewritten_bytes),
        .takes_turns =
            (input->may_pause || run->may_cut) && !pass->member->is_shadow,
        .overruns = &pass->member->tally.overruns};

    pass->takes_null_values =
        !chain_pass_is_codec(pass) &&
        plugin_program_manifest(plugin->program)->takes_null_values;
    pass->probes_tombstones = !chain_pass_is_codec(pass) &&
                              !pass->takes_null_values &&
                              !input->spares_tombstones;
    pass->turn_ns =
        loop.takes_turns
            ? plugin_allowance(plugin, input->header->record_count, loop.bytes)
                  .base_ns
            : INT64_MAX;
    plugin->host.random = pass->random;
    if (!plugin_loop(plugin, &loop)) {
        chain_pass_fail_rest(pass, str_of(loop.why.text), true);
    } else if (loop.used_ns >= pass->turn_ns && run->may_cut) {
        run->is_stopped &= run->end <= pass->at + 1;
        run->end = MIN(run->end, pass->at + 1);
    } else {
        pass->is_paused = loop.used_ns >= pass->turn_ns;
    }
    pass->random = plugin->host.random;
}

/* Whether a batch may go on although the member is absent. */
static bool chain_pass_is_optional(const struct chain_pass *pass)
{
    enum chain_on_error policy = chain_verdict_policy(pass);

    return pass->run->is_fetch || pass->member->is_shadow ||
           policy == CHAIN_ON_ERROR_MARK || policy == CHAIN_ON_ERROR_PASS;
}

enum err chain_pass_run(struct chain_run *run, struct chain_member *member,
                        enum plugin_hook hook, struct why *why)
{
    struct chain_pass *pass = &run->pass;

    if (!pass->is_paused) {
        *pass = (struct chain_pass){.run = run,
                                    .member = member,
                                    .hook = hook,
                                    .at = -1,
                                    .random = plugin_seed(run->input->header) ^
                                              (uint64_t)run->first << 24};
        record_iter_init(&pass->iter, run->input->header, run->input->payload);
    }
    pass->is_paused = false;
    if (member->plugin != NULL) {
        int64_t begin_ns = watchdog_cpu_ns();

        chain_pass_take_turn(pass);
        member->tally.cpu_ns += watchdog_cpu_ns() - begin_ns;
    } else if (chain_pass_is_optional(pass)) {
        pass->takes_null_values =
            hook == PLUGIN_ON_FETCH; /* it may, if loaded */
        pass->probes_tombstones = false;
        chain_pass_fail_rest(pass, member->absence, false);
    } else {
        return why_set(why, ERR_UNSUPPORTED, "%.*s", STR_ARG(member->absence));
    }
    run->rewritten_bytes = MAX(run->rewritten_bytes, pass->bytes);
    if (chain_pass_overflows(pass)) {
        return why_set(why, ERR_TOO_LARGE,
                       "serializers grew the batch to more than %zu bytes",
                       run->input->bytes_max);
    }
    return !pass->is_paused && !chain_pass_is_halted(pass) &&
                   record_iter_finish(&pass->iter)
               ? why_set(why, ERR_CORRUPT, "the records cannot be read")
               : ERR_NONE;
}
