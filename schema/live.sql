-- live.sql - the live tables of `tidemark sql`.
--
-- Carried out in the temporary schema of each connection, which comes before
-- that of meta.db: so "partitions" here has the columns of the stored table and
-- more. Every column is explained in core/docs/reference/sql.md.
-- Names are an interface.
--
-- A table gets its rows from the broker when a query opens it: each column that
-- of the member with its name. The live_... functions ask the broker when a row
-- first needs them (core/tools/sql/partition_live.c); a query that selects none of
-- their columns asks nothing.
--
-- scripts/gen/livegen.lua reads these tags above each table:
--   @verb   the verb that gives the rows, and its arguments as a JSON object
--   @right  the operation that a remote viewer needs on the cluster, or BY_ROW
--           if none is needed (core/tools/sql/table_rules.h)
--   @merge  optional: the end of the INSERT, which merges the rows of several
--           brokers. Statements after a ";" run once, after the last row.
-- Indented lines continue a tag.
--
-- Cast each computed column of a view. Without a type, `bytes > '3'` would
-- compare a number with a text, and never hold.

-- @verb live.members
-- @right BY_ROW
create temp table members (
    group_id text,
    member_id text,
    instance_id text,
    client_id text,
    client_host text,
    state text,
    joined_at integer,
    assignment text,
    epoch integer,
    target text
);

-- @verb live.connections
-- @right ACL_DESCRIBE
create temp table connections (
    connection_id integer,
    client_id text,
    software text,
    software_version text,
    address text,
    listener text,
    opened_at integer,
    requests integer,
    last_request_at integer,
    principal text,
    mechanism text,
    tls integer
);

-- @verb live.connections {"broker":"all"}
-- @right ACL_DESCRIBE
create temp table cluster_connections (
    broker integer,
    connection_id integer,
    client_id text,
    software text,
    software_version text,
    address text,
    listener text,
    opened_at integer,
    requests integer,
    last_request_at integer,
    principal text,
    mechanism text,
    tls integer
);

-- @verb live.producers
-- @right BY_ROW
create temp table producers (
    topic text,
    partition integer,
    producer_id integer,
    epoch integer,
    last_sequence integer,
    last_offset integer,
    last_at integer,
    transaction_first_offset integer
);

-- @verb live.queues
-- @right BY_ROW
create temp table queues (
    group_id text,
    topic text,
    partition integer,
    start_offset integer,
    next_offset integer,
    open integer,
    ready integer,
    held integer,
    delayed integer,
    blocked integer,
    failed integer,
    dead integer,
    problem text,
    broker integer,
    backlog integer,
    workers integer
);

-- From "offset" on, the columns have the order of a range of live.queues.
-- @verb live.queues {"records":true}
-- @right BY_ROW
create temp table queue_records (
    group_id text,
    topic text,
    partition integer,
    "offset" integer,
    state text,
    deliveries integer,
    due_at integer,
    blocked_by integer,
    route_to text,
    member_id text
);

-- live_fill_audit() takes the arguments from the query.
-- @verb live.audit
-- @right ACL_ALTER
create temp table audit (
    at integer,
    broker integer,
    event text,
    principal text,
    address text,
    client_id text,
    request text,
    operation text,
    resource_type text,
    resource text,
    reason text,
    count integer
);

-- @verb live.settings
-- @right ACL_ALTER
create temp table settings (
    name text,
    value text,
    source text,
    file text,
    line integer
);

-- @verb live.rebalances
-- @right BY_ROW
create temp table rebalances (
    at integer,
    group_id text,
    generation integer,
    reason text,
    members integer,
    duration_ms integer
);

-- @verb history.latest
-- @right BY_ROW
create temp table history_latest (
    at integer,
    metric text,
    topic text,
    group_id text,
    value real
);

-- The rows that several brokers have for a plugin are added up. Brokers of an
-- older release lack the counters from split_batches on.
-- @verb plugin.stats
-- @right ACL_ALTER
-- @merge on conflict do update set
--     batches = batches + excluded.batches,
--     records = records + excluded.records,
--     moved = moved + excluded.moved,
--     failed = failed + excluded.failed,
--     timeouts = timeouts + excluded.timeouts,
--     left_alone = left_alone + excluded.left_alone,
--     split_batches = ifnull(split_batches, 0)
--         + ifnull(excluded.split_batches, 0),
--     split_records = ifnull(split_records, 0)
--         + ifnull(excluded.split_records, 0),
--     parts = ifnull(parts, 0) + ifnull(excluded.parts, 0),
--     disagreed = ifnull(disagreed, 0) + ifnull(excluded.disagreed, 0),
--     skipped = ifnull(skipped, 0) + ifnull(excluded.skipped, 0),
--     withheld = ifnull(withheld, 0) + ifnull(excluded.withheld, 0)
create temp table plugin_stats (
    topic text,
    plugin text,
    generation integer,
    mode text,
    batches integer,
    records integer,
    moved integer,
    failed integer,
    timeouts integer,
    left_alone integer,
    split_batches integer,
    split_records integer,
    parts integer,
    disagreed integer,
    skipped integer,
    stage text,
    groups text,
    place integer,
    withheld integer
);

create unique index temp.plugin_stats_key on plugin_stats (
    ifnull(topic, ''), ifnull(groups, ''), stage, plugin, ifnull(place, 0));

-- The rows that the brokers have for a pipeline are merged. Lags are added up.
-- The state and the counters come from the broker that runs the worker. An
-- older broker names only one source.
-- @verb live.pipelines
-- @right ACL_ALTER
-- @merge on conflict do update set
--     lag = lag + excluded.lag,
--     leaderless =
--         max(leaderless - (excluded.partitions - excluded.leaderless), 0),
--     state = iif(broker is null, excluded.state, state),
--     state_at = iif(broker is null, excluded.state_at, state_at),
--     error = iif(broker is null, excluded.error, error),
--     broker = iif(broker is null, excluded.broker, broker),
--     pid = iif(broker is null, excluded.pid, pid),
--     records = iif(broker is null, excluded.records, records),
--     emitted = iif(broker is null, excluded.emitted, emitted),
--     emitted_to = iif(broker is null, excluded.emitted_to, emitted_to),
--     commits = iif(broker is null, excluded.commits, commits),
--     failed = iif(broker is null, excluded.failed, failed),
--     timeouts = iif(broker is null, excluded.timeouts, timeouts),
--     skipped = iif(broker is null, excluded.skipped, skipped),
--     dead_letters = iif(broker is null, excluded.dead_letters, dead_letters),
--     missed = iif(broker is null, excluded.missed, missed),
--     late = iif(broker is null, excluded.late, late),
--     waits_for = iif(broker is null, excluded.waits_for, waits_for),
--     restarts = iif(broker is null, excluded.restarts, restarts),
--     state_keys = iif(broker is null, excluded.state_keys, state_keys),
--     memory_bytes = iif(broker is null, excluded.memory_bytes, memory_bytes);
--     update temp.pipelines set lag = iif(leaderless > 0, null, lag),
--         sources = ifnull(sources, json_array(source))
create temp table pipelines (
    name text unique,
    source text,
    targets text,
    lookups text,
    processor text,
    state text,
    state_at integer,
    error text,
    broker integer,
    pid integer,
    lag integer,
    partitions integer,
    leaderless integer,
    records integer,
    emitted integer,
    emitted_to text,
    commits integer,
    failed integer,
    timeouts integer,
    skipped integer,
    dead_letters integer,
    missed integer,
    restarts integer,
    state_keys integer,
    memory_bytes integer,
    memory_limit_bytes integer,
    sources text,
    late integer,
    waits_for text
);

-- core/tools/client/mirror_rows.c merges the rows, as for `mirror status`.
-- @verb live.mirrors
-- @right BY_ROW
create temp table mirrors (
    mirror text,
    topic text,
    state text,
    lag integer,
    seen_at integer,
    problem text
);

-- These stored views have a computed column without a type.
create temp view readable_groups as
select group_id, generation, protocol_type, protocol, leader,
    cast(members as integer) as members, saved_at
from main.readable_groups;

create temp view readable_plugins as
select name, generation, kind, version, put_at, cast(topics as text) as topics
from main.readable_plugins;

-- The join puts the columns of newer feature levels behind the live ones, so
-- that `select *` keeps its order.
create temp view partitions as
select *,
    cast(live_local_start(topic, partition) as integer) as local_start,
    cast(live_tiered_end(topic, partition) as integer) as tiered_end,
    cast(live_tiered_bytes(topic, partition) as integer) as tiered_bytes
from (
    select topic, partition, leader, leader_epoch, partition_epoch, replicas,
        isr, min_insync, elr, adding, removing, move_bytes_per_second,
        cast(live_log_start(topic, partition) as integer) as log_start,
        cast(live_high_watermark(topic, partition) as integer) as high_watermark,
        cast(live_bytes(topic, partition) as integer) as bytes,
        cast(live_newest_at(topic, partition) as integer) as newest_at,
        cast(live_last_read_at(topic, partition) as integer) as last_read_at,
        cast(live_last_stable_offset(topic, partition) as integer)
            as last_stable_offset
    from main.partitions)
natural join main.partitions;

-- Lag counts from "next" to "records_end", which leaves out the markers and
-- aborted records at the end. In a view, "next" is behind the records that the
-- broker has skipped for the group. Brokers below feature level 8 cannot be
-- asked for rates, and their table of topics has no view_of. In a queue, "next"
-- is the oldest open record, and "unread" follows the newest one.
--
-- The partitions are those of core/coordinator/group/lag.h. The JSON array of
-- zeros only counts them: views have no rows in main.partitions.
create temp view lag as
select group_id, topic, partition, "offset", end_offset,
    cast(max(records_end - ifnull(unread, next), 0) + open + iif(
        records_end > ifnull(unread, next) + 1 and ifnull(unread, next) <
            coalesce(live_gaps_end(topic, partition),
                live_markers_end(topic, partition)),
        live_note_lag(topic, partition, ifnull(unread, next),
            records_end - ifnull(unread, next)), 0) as integer) as lag,
    cast(case when records_end <= next then 0
        else max(now() - live_unread_at(topic, partition, next), 0)
    end as integer) as behind_ms,
    committed_at,
    cast(iif(log_start <= next or next < 0, 0, min(log_start - next,
        max(log_start - ifnull(unread, next), 0) + open)) as integer) as lost,
    cast(produced as real) as produced_per_second,
    cast(consumed as real) as consumed_per_second,
    cast(round(produced - consumed, 3) as real) as growth_per_second,
    cast(case when records_end <= max(next, log_start) then 0
        when consumed > produced then
            (max(records_end - max(ifnull(unread, next), log_start), 0) + open)
            * 1000 / (consumed - produced)
    end as integer) as catch_up_ms,
    cast(live_owner(group_id, topic, partition) as text) as owner
from (
    select *,
        coalesce(
            case when is_new_queue or topic in (
                select (select name from main.topics
                    where name = t.name and view_of is not null)
                from main.topics t, (select null as view_of))
            then live_view_position(group_id, topic, partition) end,
            "offset", live_log_start(topic, partition)) as next,
        live_log_start(topic, partition) as log_start,
        cast(live_high_watermark(topic, partition) as integer) as end_offset,
        live_records_end(topic, partition) as records_end,
        case when (select max(version) from main.migrations) >= 8
            then live_produced(group_id, topic, partition) end as produced,
        case when (select max(version) from main.migrations) >= 8
            then live_consumed(group_id, topic, partition) end as consumed
    from (
        select group_id, topic, partition, "offset", committed_at,
            next_offset as unread,
            cast(ifnull(open_records, 0) as integer) as open,
            cast(0 as integer) as is_new_queue
        from main.offsets
        left join queue_positions using (group_id, topic, partition)
        union all
        select distinct group_id, topic, partition,
            cast(null as integer), cast(null as integer),
            cast(null as integer), cast(0 as integer),
            cast(protocol_type = 'share' as integer)
        from (
            select g.group_id, g.protocol_type, p.name as topic,
                cast(i.value as integer) as partition
            from main.groups g
            cross join main.group_members m on m.group_id = g.group_id
            cross join json_each(assigned_partitions(m.assignment)) t
            cross join json_each(t.value) i
            cross join main.topics p
                on p.name = t.key and i.value between 0 and p.partitions - 1
            where g.protocol_type = 'consumer'
            union all
            select c.group_id, g.protocol_type, c.topic, cast(i.key as integer)
            from (select group_id, topic, count(*) as commits
                from main.offsets group by group_id, topic) c
            cross join main.topics p
                on p.name = c.topic and p.partitions > c.commits
            cross join main.groups g on g.group_id = c.group_id
            cross join json_each('[0' ||
                replace(hex(zeroblob(p.partitions - 1)), '00', ',0') || ']') i
            where g.protocol_type in ('consumer', 'share')) r
        where not exists (
            select 1 from main.offsets o where o.group_id = r.group_id
                and o.topic = r.topic and o.partition = r.partition))
    where not live_has_left(group_id, topic));

-- A queue's open records are all readable, unless retention has deleted them. A
-- row without a commit and without a status may have left its group meanwhile.
create temp view lag_status as
select group_id, topic, partition,
    cast(ifnull(live_status(group_id, topic, partition),
        iif("offset" is null and end_offset is not null, null,
            live_note_unknown())) as text) as status,
    cast(ifnull((
        select live_records_from(l.topic, l.partition, next_offset) + min(
            open_records,
            max(next_offset - live_log_start(l.topic, l.partition), 0))
        from queue_positions q where q.group_id = l.group_id
            and q.topic = l.topic and q.partition = l.partition),
        live_records_from(topic, partition,
            live_records_end(topic, partition) - lag)) as integer) as records
from lag l;

-- A group may only have commits, or be in its first rebalance. Below feature
-- level 8 the stored table lacks the last three columns, and the inner queries
-- find the outer ones.
create temp view groups as
select i.group_id, generation, protocol_type, protocol, leader, saved_at,
    cast(live_group_state(i.group_id) as text) as state,
    cast((select ifnull(
        (select type from main.groups t where t.group_id = i.group_id), type)
        from (select 'classic' as type)) as text) as type,
    cast((select
        (select topics_digest from main.groups t where t.group_id = i.group_id)
        from (select null as topics_digest)) as integer) as topics_digest,
    cast((select
        (select assignor_digest from main.groups t where t.group_id = i.group_id)
        from (select null as assignor_digest)) as integer) as assignor_digest
from (
    select group_id from main.groups
    union select group_id from main.offsets
    union select cast(value as text) from json_each(live_group_ids())) i
left join main.groups g on g.group_id = i.group_id;
