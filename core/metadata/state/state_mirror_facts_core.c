/* state_mirror_facts_core.c - stores what mirrors know about their copies. A
 * part of state_core.c. */
#include "metadata/model/mirror_core.h"
#include "metadata/model/mirror_facts_core.h"
#include "metadata/state/draft_core.h"
#include "metadata/state/state_private.h"

static void state_put_facts(struct state_step *step, const struct topic *topic,
                            const struct command_note_copies_partition *facts)
{
    struct rows *rows = step->rows;

    rows_add(rows, ROW_MIRROR_FACTS_PUT);
    rows_text(rows, topic->name);
    rows_i64(rows, facts->index);
    rows_text(rows, facts->cluster_id);
    rows_i64(rows, facts->epoch);
    rows_i64(rows, facts->epoch_offset);
    rows_i64(rows, facts->complete_at_ms);
    rows_i64(rows, facts->gap_end);
    rows_i64(rows, facts->promoted_end);
    rows_i64(rows, facts->is_masked);
    rows_i64(rows, facts->is_overtaken);
    rows_i64(rows, facts->cut_epoch);
    mirror_facts_put(&step->state->mirror_facts, facts);
}

/* News of a deleted topic, or of a former source, are dropped. */
enum err state_note_copies(struct state_step *step,
                           const struct command_note_copies *c)
{
    for (int32_t i = 0; i < c->partitions_count; i++) {
        const struct command_note_copies_partition *news = &c->partitions[i];
        const struct topic *topic =
            topics_find_id(&step->state->topics, news->topic_id);
        struct command_note_copies_partition facts = mirror_facts_find(
            &step->state->mirror_facts, news->topic_id, news->index);

        if (c->is_resume) {
            facts.cluster_id = STR_LIT("");
            facts.epoch = -1;
            facts.epoch_offset = -1;
        }
        if (topic != NULL && topic->settings.mirror != MIRROR_NONE &&
            news->index >= 0 && news->index < topic->partitions_count &&
            mirror_facts_merge(&facts, news)) {
            state_put_facts(step, topic, &facts);
        }
    }
    return ERR_NONE;
}

/* A pipeline's checkpoint may lie beyond the copy's end. A new leader epoch
 * keeps that end visible after producers have written past it. */
void state_note_forced(struct state_step *step)
{
    const struct topic *before = step->result->topic_before;
    const struct topic *topic = step->result->topic_after;
    struct draft *draft;

    if (step->state->schema_version < STATE_SCHEMA_OF_STANDBYS ||
        !mirror_is_read_only(before->settings.mirror)) {
        return;
    }
    draft = draft_new(step, topic, &step->state->arena);
    for (int32_t i = 0; i < topic->partitions_count; i++) {
        struct command_note_copies_partition facts =
            mirror_facts_find(&step->state->mirror_facts, topic->id, i);
        struct election e = draft_election(draft, i);

        facts.cut_epoch = before->partitions[i].leader_epoch;
        state_put_facts(step, topic, &facts);
        election_renew(&e);
    }
    draft_commit(draft);
}

void state_forget_facts(struct state_step *step, const struct topic *topic)
{
    struct sorted_list *list = &step->state->mirror_facts;
    int32_t place = mirror_facts_seek(list, topic->id, 0);

    if (mirror_facts_at(list, place, topic->id) != NULL) {
        rows_add(step->rows, ROW_MIRROR_FACTS_DELETE);
        rows_text(step->rows, topic->name);
    }
    while (mirror_facts_at(list, place, topic->id) != NULL) {
        sorted_list_remove(list, place);
    }
}
