/* plan_steps.h - the items of a plan as steps that a broker can carry out.
 *
 * A step is a JSON object:
 *
 *   {"do":"topic.create","topic":"a","partitions":6,"replication_factor":-1,
 *    "configs":{"retention.ms":"604800000"}}
 *   {"do":"topic.configs","topic":"a","topic_id":"...",
 *    "set":{"retention.ms":{"from":"1","to":"2"}}}   null: it is not set
 *   {"do":"topic.partitions","topic":"a","topic_id":"...","from":4,"to":12}
 *   {"do":"topic.copies","topic":"a","topic_id":"...","from":1,"to":3}
 *   {"do":"plugin.attach","topic":"a","topic_id":"...","plugin":"by-region",
 *    "kind":"partitioner","version":"1.0.0","is_by_key":true,"options":"{}",
 *    "mode":"live","on_error":"keep","apply_to":"all","keep":"{}",
 *    "files":[{"name":"by-region.lua","text":"..."}],
 *    "from":{"plugin":"by-region","generation":3}}
 *   {"do":"plugin.shadow",...}   as plugin.attach, for the shadow_partitioner
 *   {"do":"plugin.lineup","topic":"a","topic_id":"...","from":17,
 *    "dead_letters":true,"retention_ms":0,"plugins":[{"pattern":null,
 *    "plugin":"redact","kind":"serializer","version":"","options":"{}",
 *    "mode":"live","on_error":"reject","on_fetch_error":"null","flags":1,
 *    "files":[...]}]}   topic "": the assignors; from: the old lineup's index
 *   {"do":"view.set","definition":"{...}",...}   as plugin.lineup, with the
 *    text of view_write(); it creates the view if topic_id is null
 *   {"do":"pipeline.set","definition":"{...}","committed_only":["b"],...}
 *    as plugin.lineup, with the text of pipeline_read(), or PIPELINE_ABSENT
 *   {"do":"topic.delete","topic":"a","topic_id":"..."}   also a view
 *
 * Each also has "file" (a full path) and "line", where the topic is declared;
 * file null: by a --set, line 0: not known. topic_id is null where a step
 * before creates the topic, from of a plugin where the topic has none, plugin
 * (and all about it) where the topic shall have none. The text of a file that
 * is not UTF-8 is "text_base64". */
#ifndef PLAN_PLAN_STEPS_H
#define PLAN_PLAN_STEPS_H

#include "config/plan/plan.h"
#include <stdio.h>

/* Writes the step of an item, without a line break. False, and nothing is
 * written: apply does nothing about the item. */
bool plan_step_write(const struct plan_item *item, FILE *out);
/* Writes the request plugin.load, which asks a broker to try the plugin. */
void plan_step_write_load(struct str topic, int32_t partitions,
                          const struct attachment_spec *spec, FILE *out);

#endif
