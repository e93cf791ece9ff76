-- live.sql - the live tables of `tidemark sql`.
--
-- Carried out in the temporary schema of each connection, which comes before
-- that of meta.db: so "partitions" here has the columns of the stored table and
-- more. Every column is explained in core/docs/sql.md. Names are an interface.
--
-- A table gets its rows from the broker when a query names it: each column that
-- of the member with its name. The live_... functions ask the broker when a row
-- first needs them (core/sql/partition_live.c); a query that selects none of
-- their columns asks nothing.

create temp table members (
    group_id text,
    member_id text,
    instance_id text,
    client_id text,
    client_host text,
    state text,
    joined_at integer,
    assignment text
);

create temp table connections (
    connection_id integer,
    client_id text,
    software text,
    software_version text,
    address text,
    listener text,
    opened_at integer,
    requests integer,
    last_request_at integer
);

create temp table producers (
    topic text,
    partition integer,
    producer_id integer,
    epoch integer,
    last_sequence integer,
    last_offset integer,
    last_at integer
);

create temp table settings (
    name text,
    value text,
    source text,
    file text,
    line integer
);

create temp table rebalances (
    at integer,
    group_id text,
    generation integer,
    reason text,
    members integer,
    duration_ms integer
);

-- The rows that several brokers have for a topic are added up.
create temp table plugin_stats (
    topic text unique,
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
    parts integer
);

-- The join puts the columns of newer feature levels behind the live ones, so
-- that `select *` keeps its order.
create temp view partitions as
select * from (
    select topic, partition, leader, leader_epoch, partition_epoch, replicas,
        isr, min_insync, elr, adding, removing, move_bytes_per_second,
        live_log_start(topic, partition) as log_start,
        live_high_watermark(topic, partition) as high_watermark,
        live_bytes(topic, partition) as bytes,
        live_newest_at(topic, partition) as newest_at,
        live_last_read_at(topic, partition) as last_read_at
    from main.partitions)
natural join main.partitions;

create temp view lag as
select group_id, topic, partition, "offset",
    live_high_watermark(topic, partition) as end_offset,
    max(live_high_watermark(topic, partition) - "offset", 0) as lag,
    case when live_high_watermark(topic, partition) <= "offset" then 0
        else max(now() - record_time(topic, partition, "offset"), 0)
    end as behind_ms,
    committed_at
from main.offsets;
