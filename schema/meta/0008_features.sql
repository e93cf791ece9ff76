-- 0008_features.sql - feature level 8.
--
-- The version tells every broker that all others understand the commands,
-- messages and receipts of level 8.

-- How many topics of a name were created while NAME.dlq existed.
create table topic_incarnations (
    name        text primary key,
    incarnation integer not null
) without rowid;

-- The replicas that lack some records and wait for a repair.
alter table partitions add column damaged text not null default '[]';

-- The replicas with other committed records than the leader, at which offsets,
-- and the leader epoch of the last election that accepted a loss.
alter table partitions add column conflicting text not null default '[]';
alter table partitions add column conflict_from integer not null default 0;
alter table partitions add column conflict_to integer not null default 0;
alter table partitions add column forced_epoch integer not null default 0;

-- Replication throttles that clients have set, in bytes a second.
create table broker_configs (
    broker_id integer not null,
    name      text not null,
    value     integer not null,
    primary key (broker_id, name)
) without rowid;

-- What a partition waits for after it lost its last eligible replica.
alter table partitions add column awaits text;
alter table partitions add column awaited_broker integer;
alter table partitions add column awaited_disk integer;

-- A view is a topic that shows records of the topic view_of.
alter table topics add column view_of text;
alter table topics add column view_definition text;
drop view readable_topics;
create view readable_topics as
select name, topic_id, partitions,
    strftime('%Y-%m-%dT%H:%M:%fZ', created_at / 1000.0, 'unixepoch')
        as created_at,
    source, view_of
from topics;

-- Who created each topic. Unlike the row in topics, it outlives a deletion.
create table created_topics (
    number integer primary key,
    log_index integer not null,
    name text not null,
    topic_id text not null,
    partitions integer not null,
    created_at integer not null,
    by_principal text,
    by_client_id text,
    by_address text,
    by_file text,
    by_line integer,
    source text not null
);

-- All changes that people made to topics and plugins.
create view topic_history as
select created_at as at, log_index, name as topic,
    cast('topic' as text) as name,
    cast(null as text) as old_value, cast('created' as text) as new_value,
    by_principal, by_client_id, by_address, by_file, by_line
from created_topics
union all
select at, log_index, topic, name, old_value, new_value,
    by_principal, by_client_id, by_address, by_file, by_line
from config_history where topic not glob '__lanes.*' and source != 'delete'
union all
select deleted_at, log_index, name, cast('topic' as text),
    cast(null as text), cast('deleted' as text),
    by_principal, by_client_id, by_address, by_file, by_line
from deleted_topics;

-- Which generations of plugins run: after a rollback, the latest does not.
create index plugin_attachments_by_plugin
on plugin_attachments (plugin, generation) where stage != 'codec';
alter table plugins add column running integer not null default 0;
update plugins set running = exists (
    select 1 from plugin_attachments a
    where a.plugin = name and a.generation = plugins.generation
        and a.stage != 'codec');

drop view readable_plugins;
create view readable_plugins as
select name, generation, kind, version,
    strftime('%Y-%m-%dT%H:%M:%fZ', put_at / 1000.0, 'unixepoch') as put_at,
    (select group_concat(a.topic, ', ') from plugin_attachments a
     where a.plugin = p.name and a.generation = p.generation
        and a.stage in ('partitioner', 'shadow_partitioner', 'serializer'))
        as topics
from plugins p
where running or (latest and not exists (
    select 1 from plugins other where other.name = p.name and other.running));

-- Each change of an attachment, with the attachment that it replaced.
create table plugin_history (
    change integer primary key,
    log_index integer not null,
    at integer not null,
    topic text not null,
    stage text not null,
    group_pattern text,
    plugin text,
    generation integer,
    mode text,
    on_error text,
    apply_to text,
    options text,
    keep text,
    on_fetch_error text,
    flags integer,
    old_plugin text,
    old_generation integer,
    old_mode text,
    old_on_error text,
    old_apply_to text,
    old_options text,
    old_keep text,
    old_on_fetch_error text,
    old_flags integer,
    by_principal text,
    by_client_id text,
    by_address text,
    by_file text,
    by_line integer
);
create index plugin_history_by_place
on plugin_history (topic, stage, group_pattern);

-- The record for which a plugin failed. key has no type: it is text or a blob.
alter table plugin_errors add column key;
alter table plugin_errors add column offset integer;
drop view readable_plugin_errors;
create view readable_plugin_errors as
select number, strftime('%Y-%m-%dT%H:%M:%fZ', at / 1000.0, 'unixepoch') as at,
    topic, partition, record, plugin, generation, client_id, principal, file,
    line, message, count, key, offset
from plugin_errors;

-- Consumer groups of KIP-848. The other new columns are NULL for classic groups.
alter table groups add column type text not null default 'classic';
alter table groups add column topics_digest integer;
alter table groups add column assignor_digest integer;
alter table group_members add column epoch integer;
alter table group_members add column record blob;

-- Security. Secrets are sealed with seal.key, which no table holds.
create table security (
    one integer primary key check (one = 1),
    mode text,
    log_index integer not null,
    was_set integer not null,
    ca_certificate text,
    ca_sealed_key blob,
    seal_id integer not null,
    declared integer not null,
    changed_at integer not null,
    by_principal text,
    by_client_id text,
    by_address text,
    by_file text,
    by_line integer
);

create table superusers (
    principal text primary key,
    declared integer not null,
    created_at integer not null,
    by_principal text,
    by_client_id text,
    by_address text,
    by_file text,
    by_line integer
) without rowid;

-- roles and mechanisms repeat the next two tables, for people.
create table users (
    name text primary key,
    roles text not null,
    mechanisms text not null,
    declared integer not null,
    created_at integer not null,
    by_principal text,
    by_client_id text,
    by_address text,
    by_file text,
    by_line integer
) without rowid;

create table user_roles (
    name text not null,
    role text not null,
    declared integer not null,
    created_at integer not null,
    by_principal text,
    by_client_id text,
    by_address text,
    by_file text,
    by_line integer,
    primary key (name, role)
) without rowid;

create table user_passwords (
    name text not null,
    mechanism text not null,
    iterations integer not null,
    salt blob not null,
    sealed blob not null,
    log_index integer not null,
    old_sealed blob,
    old_log_index integer,
    old_ends_at integer,
    declared integer not null,
    changed_at integer not null,
    by_principal text,
    by_client_id text,
    by_address text,
    by_file text,
    by_line integer,
    primary key (name, mechanism)
) without rowid;

create table acls (
    resource_type text not null,
    pattern_type text not null,
    resource text not null,
    principal text not null,
    host text not null,
    operation text not null,
    permission text not null,
    declared integer not null,
    created_at integer not null,
    by_principal text,
    by_client_id text,
    by_address text,
    by_file text,
    by_line integer,
    primary key (resource_type, pattern_type, resource, principal, host,
        operation, permission)
) without rowid;

create table quotas (
    user text,
    client_id text,
    produce integer,
    consume integer,
    declared integer not null,
    changed_at integer not null,
    by_principal text,
    by_client_id text,
    by_address text,
    by_file text,
    by_line integer
);
create index quotas_by_entity on quotas (user, client_id);

create table transactions (
    transactional_id text primary key,
    producer_id integer not null,
    producer_epoch integer not null,
    serial integer not null,
    state text not null,
    timeout_ms integer not null,
    started_at integer,
    updated_at integer not null,
    previous_id integer,
    previous_epoch integer,
    writer_id integer,
    writer_epoch integer,
    has_aborted integer not null
) without rowid;

create table transaction_partitions (
    transactional_id text not null,
    topic text not null,
    topic_id text not null,
    partition integer not null,
    primary key (transactional_id, topic_id, partition)
) without rowid;

create table transaction_offsets (
    transactional_id text not null,
    group_id text not null,
    topic text not null,
    topic_id text not null,
    partition integer not null,
    "offset" integer not null,
    leader_epoch integer not null,
    metadata text not null,
    stored_at integer not null,
    number integer not null,
    superseded integer not null,
    primary key (transactional_id, group_id, topic_id, partition)
) without rowid;
