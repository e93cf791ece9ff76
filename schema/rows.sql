-- rows.sql - the statements that write the tables of meta/.
--
-- Each kind of row has a heading, "KIND: name", and one statement. The heading
-- gives the constant ROW_KIND, and the name in the transcripts of tests. A row
-- has a cell for each parameter of its statement. scripts/gen/rowgen.lua makes
-- the list ROW_KINDS from this file. Kinds are not stored, so their order is
-- free. core/docs/reference/sql.md explains the columns.
--
-- A column that is newer than its table needs a statement of its own, because
-- older commands are still applied to the table without that column.

-- MIGRATE: migrate
-- This table records the upgrades; the loader reads pragma user_version.
insert into migrations values (?, ?);

-- CLUSTER_PUT: cluster put
insert or replace into cluster values (1, ?, ?);

-- BROKER_PUT: brokers put
insert or replace into brokers (broker_id, rack, incarnation, epoch,
    registered_at)
values (?, ?, ?, ?, ?);

-- LISTENERS_DELETE: broker_listeners delete
delete from broker_listeners where broker_id = ?;

-- LISTENER_PUT: broker_listeners put
insert or replace into broker_listeners values (?, ?, ?, ?, ?);

-- TOPIC_PUT: topics put
insert or replace into topics (name, topic_id, partitions, created_at, source)
values (?, ?, ?, ?, ?);

-- TOPIC_DELETE: topics delete
delete from topics where name = ?;

-- TOPIC_GROW: topics grow
update topics set partitions = ? where name = ?;

-- TOPIC_VIEW: topics view
update topics set view_of = ?, view_definition = ? where name = ?;

-- TOPIC_NEW_FIELDS: topics new_fields
update topics set legacy_fields = 0 where name = ?;

-- CONFIG_PUT: topic_configs put
insert or replace into topic_configs values (?, ?, ?);

-- CONFIG_DELETE: topic_configs delete
delete from topic_configs where topic = ? and name = ?;

-- PARTITION_PUT: partitions put
insert or replace into partitions (topic, partition, leader, leader_epoch,
    partition_epoch, replicas, isr)
values (?, ?, ?, ?, ?, ?, ?);

-- PARTITIONS_DELETE: partitions delete
delete from partitions where topic = ?;

-- PRODUCER_IDS_PUT: producer_ids put
insert or replace into producer_ids values (?, ?, ?, ?);

-- COORDINATOR_PUT: coordinators put
insert or replace into coordinators values (?, ?, ?);

-- GROUP_PUT: groups put
insert or replace into groups (group_id, generation, protocol_type, protocol,
    leader, saved_at)
values (?, ?, ?, ?, ?, ?);

-- GROUP_DELETE: groups delete
delete from groups where group_id = ?;

-- MEMBER_PUT: group_members put
insert or replace into group_members (group_id, member_id, instance_id,
    client_id, client_host, session_timeout_ms, rebalance_timeout_ms,
    subscription, assignment, place)
values (?, ?, ?, ?, ?, ?, ?, ?, ?, ?);

-- MEMBERS_DELETE: group_members delete
delete from group_members where group_id = ?;

-- GROUP_CHANGE: groups change
insert or replace into groups values (?, ?, ?, ?, ?, ?, ?, ?, ?);

-- MEMBER_CHANGE: group_members change
insert or replace into group_members
values (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?);

-- MEMBER_REMOVE: group_members remove
delete from group_members where group_id = ? and place = ?;

-- OFFSET_PUT: offsets put
insert or replace into offsets values (?, ?, ?, ?, ?, ?, ?, ?);

-- VIEW_READER_PUT: view_readers put
insert or replace into view_readers values (?, ?, ?);

-- VIEW_READER_DELETE: view_readers delete
delete from view_readers where group_id = ? and topic = ?;

-- OFFSET_DELETE: offsets delete
delete from offsets where group_id = ? and topic = ? and partition = ?;

-- PROGRESS_PUT: offset_progress put
insert or replace into offset_progress
values (?, ?, ?, nullif(?, 0), nullif(?, 0), ?, ?, nullif(?, 0),
    nullif(?, 0), ?);

-- PROGRESS_DELETE: offset_progress delete
delete from offset_progress where group_id = ? and topic = ? and partition = ?;

-- QUEUE_PUT: queue_positions put
insert or replace into queue_positions values (?, ?, ?, ?, ?, ?, ?, ?, ?);

-- QUEUE_DELETE: queue_positions delete
delete from queue_positions where group_id = ? and topic = ? and partition = ?;

-- QUEUE_RANGE_PUT: queue_ranges put
-- The key comes first among the cells, so last_offset precedes first_offset.
insert or replace into queue_ranges (group_id, topic, partition, first_offset,
    last_offset, deliveries, failed_at, skips_backoff, death)
values (?, ?, ?, ?5, ?4, ?6, nullif(?7, 0), ?8, ?9);

-- QUEUE_RANGE_EXCUSE: queue_ranges excuse
update queue_ranges set excused = ?5
where group_id = ?1 and topic = ?2 and partition = ?3 and last_offset = ?4;

-- QUEUE_RANGE_DELETE: queue_ranges delete
delete from queue_ranges
where group_id = ? and topic = ? and partition = ? and last_offset = ?;

-- QUEUE_RANGES_DELETE: queue_ranges clear
delete from queue_ranges where group_id = ? and topic = ? and partition = ?;

-- AWAITED_APPLY_PUT: awaited_apply put
insert into awaited_apply values (1);

-- AWAITED_APPLY_DELETE: awaited_apply delete
delete from awaited_apply;

-- QUEUE_FENCE_PUT: queue_fence put
insert or replace into queue_fence values (1, ?);

-- LOSS_PUT: losses put
insert or replace into losses (reader, topic_id, partition, topic, first_offset,
    end_offset, cause, at, accepted_at)
values (?, ?, ?, ?, ?, ?, ?, ?, nullif(?, -1));

-- LOSS_DELETE: losses delete
delete from losses
where reader = ? and topic_id = ? and partition = ? and first_offset = ?;

-- LOSS_CHECK_PUT: loss_checks put
insert or replace into loss_checks values (?, ?, ?, ?, ?, ?);

-- LOSS_CHECK_DELETE: loss_checks delete
delete from loss_checks where reader = ? and topic_id = ? and partition = ?;

-- HISTORY_PUT: config_history put
insert or replace into config_history (change, at, log_index, topic, name,
    old_value, new_value, source)
values (?, ?, ?, ?, ?, ?, ?, ?);

-- HISTORY_DELETE: config_history delete
delete from config_history where change = ?;

-- TOPIC_AUTHOR: topics author
update topics set by_principal = ?, by_client_id = ?, by_address = ?,
    by_file = ?, by_line = ?
where name = ?;

-- HISTORY_AUTHOR: config_history author
update config_history set by_principal = ?, by_client_id = ?, by_address = ?,
    by_file = ?, by_line = ?
where change = ?;

-- CREATED_TOPIC_PUT: created_topics put
insert into created_topics values (null, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?);

-- CREATED_TOPICS_TRIM: created_topics trim
delete from created_topics
where number <= (select max(number) from created_topics) - ?;

-- DELETED_TOPIC_PUT: deleted_topics put
insert or replace into deleted_topics values (?, ?, ?, ?, ?, ?, ?, ?, ?, ?);

-- DELETED_TOPICS_TRIM: deleted_topics trim
delete from deleted_topics
where log_index <= (select log_index from deleted_topics order by log_index desc
    limit 1 offset ?);

-- DELETED_GROUP_PUT: deleted_groups put
insert into deleted_groups (log_index, group_id, topic, partition, "offset",
    deleted_at)
values (?, ?, ?, ?, ?, ?);

-- DELETED_GROUPS_TRIM: deleted_groups trim
delete from deleted_groups
where number <= (select max(number) from deleted_groups) - ?;

-- DELETED_GROUPS_AUTHOR: deleted_groups author
update deleted_groups set by_principal = ?, by_client_id = ?, by_address = ?,
    by_file = ?, by_line = ?
where number > (select max(number) from deleted_groups) - ?;

-- CORRECTION_PUT: offsets_history put
insert into offsets_history (number, change, log_index, at, kind, source,
    group_id, topic, topic_id, partition, old_offset, new_offset)
values (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?);

-- CORRECTIONS_TRIM: offsets_history trim
delete from offsets_history where number <= ?;

-- CORRECTION_AUTHOR: offsets_history author
update offsets_history set by_principal = ?, by_client_id = ?, by_address = ?,
    by_file = ?, by_line = ?
where number >= ?;

-- PLUGIN_PUT: plugins put
insert or replace into plugins (name, generation, latest, kind, version, sha256,
    put_at, by_principal, by_client_id, by_address, by_file, by_line)
values (?, ?, 1, ?, ?, ?, ?, ?, ?, ?, ?, ?);

-- PLUGIN_AGE: plugins age
update plugins set latest = 0 where name = ?;

-- PLUGIN_DELETE: plugins delete
delete from plugins where name = ? and generation = ?;

-- PLUGIN_FILE_PUT: plugin_files put
insert or replace into plugin_files values (?, ?, ?, ?, ?);

-- PLUGIN_FILES_DELETE: plugin_files delete
delete from plugin_files where plugin = ? and generation = ?;

-- ATTACHMENT_PUT: plugin_attachments put
insert or replace into plugin_attachments (topic, stage, plugin, generation,
    mode, on_error, apply_to, options, keep, attached_at, log_index,
    by_principal, by_client_id, by_address, by_file, by_line)
values (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?);

-- ATTACHMENT_SETTINGS: plugin_attachments settings
update plugin_attachments set narrow = ?, keep_order = ? is not null,
    active_partitions = ?
where topic = ? and stage = 'partitioner';

-- ATTACHMENT_LEGACY_FIELDS: plugin_attachments legacy_fields
update plugin_attachments set legacy_fields = 1
where topic = ? and stage = ? and place = ?;

-- ATTACHMENTS_DELETE: plugin_attachments delete
delete from plugin_attachments where topic = ? and stage = 'partitioner';

-- PLACE_PUT: plugin_attachments place
insert or replace into plugin_attachments (topic, stage, plugin, generation,
    mode, on_error, apply_to, options, keep, attached_at, log_index,
    by_principal, by_client_id, by_address, by_file, by_line, place,
    group_pattern, on_fetch_error, flags, first_epochs)
values (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?);

-- PLACE_DECLARED: plugin_attachments declared_at
update plugin_attachments set declared_at = ?
where topic = '' and stage = 'router' and place = ?;

-- PLACE_QUEUE: plugin_attachments queue
update plugin_attachments set queue = ?
where topic = '' and stage = 'router' and place = ?;

-- PLACES_DELETE: plugin_attachments clear
delete from plugin_attachments where topic = ? and stage = ?;

-- PLUGIN_RUNNING: plugins running
update plugins set running = exists (select 1 from plugin_attachments a
    where a.plugin = name and a.generation = plugins.generation
    and a.stage != 'codec')
where name = ?;

-- PLUGIN_CHANGE_PUT: plugin_history put
insert into plugin_history (log_index, at, topic, stage, group_pattern, plugin,
    generation, mode, on_error, apply_to, options, keep, on_fetch_error, flags,
    old_plugin, old_generation, old_mode, old_on_error, old_apply_to,
    old_options, old_keep, old_on_fetch_error, old_flags, by_principal,
    by_client_id, by_address, by_file, by_line)
values (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?,
    ?, ?, ?, ?);

-- PLUGIN_CHANGE_NARROW: plugin_history narrow
update plugin_history set narrow = ?, old_narrow = ?
where change = (select max(change) from plugin_history);

-- PLUGIN_CHANGES_TRIM: plugin_history trim
delete from plugin_history
where change in (select change from plugin_history where topic = ? and stage = ?
    and group_pattern is ? order by change desc limit -1 offset ?);

-- PLUGIN_CHANGES_DELETE: plugin_history delete
delete from plugin_history where topic = ?;

-- INCARNATION_PUT: topic_incarnations put
insert or replace into topic_incarnations values (?, ?);

-- INCARNATION_DELETE: topic_incarnations delete
delete from topic_incarnations where name = ?;

-- LINEUP_PUT: plugin_lineups put
insert or replace into plugin_lineups (topic, log_index, dead_letters,
    dead_letter_retention_ms)
values (?, ?, ?, ?);

-- LINEUP_PIPELINE: plugin_lineups pipeline
update plugin_lineups set pipeline = ? where topic = ?;

-- CHECKPOINT_PUT: pipeline_checkpoints put
insert or replace into pipeline_checkpoints values (?, ?);

-- CHECKPOINT_DELETE: pipeline_checkpoints delete
delete from pipeline_checkpoints where pipeline = ?;

-- LINEUP_DELETE: plugin_lineups delete
delete from plugin_lineups where topic = ?;

-- PLUGIN_ERROR_PUT: plugin_errors put
insert into plugin_errors (at, topic, partition, record, plugin, generation,
    client_id, principal, file, line, message, count)
values (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?);

-- PLUGIN_ERROR_RECORD: plugin_errors record
update plugin_errors set key = ?, offset = ?
where number = (select max(number) from plugin_errors);

-- PLUGIN_ERRORS_TRIM: plugin_errors trim
delete from plugin_errors
where number <= (select max(number) from plugin_errors) - ?;

-- BROKER_STATE: brokers state
update brokers set state = ?, leaving = ?, disk_id = ?, default_min_insync = ?,
    default_async = ?
where broker_id = ?;

-- BROKER_FAULT: brokers fault
update brokers set stepped_back = ? where broker_id = ?;

-- BROKER_DELETE: brokers delete
delete from brokers where broker_id = ?;

-- THROTTLE_PUT: broker_configs put
insert or replace into broker_configs values (?, ?, ?);

-- THROTTLES_DELETE: broker_configs delete
delete from broker_configs where broker_id = ?;

-- TOPIC_FACTOR: topics factor
update topics set replication_factor = ? where name = ?;

-- PARTITION_CHANGE: partitions change
insert or replace into partitions (topic, partition, leader, leader_epoch,
    partition_epoch, replicas, isr, min_insync, elr, adding, removing,
    move_bytes_per_second)
values (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?);

-- PARTITION_DAMAGE: partitions damage
update partitions set damaged = ? where topic = ? and partition = ?;

-- PARTITION_CONFLICT: partitions conflict
update partitions set conflicting = ?, conflict_from = ?, conflict_to = ?,
    forced_epoch = ?
where topic = ? and partition = ?;

-- PARTITION_AWAIT: partitions await
update partitions set awaits = ?, awaited_broker = ?, awaited_disk = ?
where topic = ? and partition = ?;

-- PARTITION_START: partitions start
update partitions set agreed_start = ? where topic = ? and partition = ?;

-- CLUSTER_CONFIG_PUT: cluster_configs put
insert or replace into cluster_configs values (?, ?, ?, ?);

-- CLUSTER_CONFIG_DELETE: cluster_configs delete
delete from cluster_configs where layer = ? and resource = ? and name = ?;

-- GROUP_CONFIG_PUT: group_configs put
insert or replace into group_configs values (?, ?, ?);

-- GROUP_CONFIG_DELETE: group_configs delete
delete from group_configs where group_id = ? and name = ?;

-- SECURITY_PUT: security put
insert or replace into security
values (1, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?);

-- SUPERUSER_PUT: superusers put
insert into superusers values (?, ?, ?, ?, ?, ?, ?, ?);

-- SUPERUSER_DELETE: superusers delete
delete from superusers where principal = ?;

-- USER_PUT: users put
-- Write the user's roles and passwords first, because this statement reads
-- them.
insert into users values (?1,
    (select json_group_array(role) from user_roles where name = ?1),
    (select json_group_array(mechanism) from user_passwords where name = ?1),
    ?, ?, ?, ?, ?, ?, ?);

-- USER_DELETE: users delete
delete from users where name = ?;

-- ROLE_PUT: user_roles put
insert into user_roles values (?, ?, ?, ?, ?, ?, ?, ?, ?);

-- ROLES_DELETE: user_roles delete
delete from user_roles where name = ?;

-- PASSWORD_PUT: user_passwords put
insert into user_passwords
values (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?);

-- PASSWORDS_DELETE: user_passwords delete
delete from user_passwords where name = ?;

-- ACL_PUT: acls put
insert into acls values (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?);

-- ACL_DELETE: acls delete
delete from acls
where resource_type = ? and pattern_type = ? and resource = ? and principal = ?
    and host = ? and operation = ? and permission = ?;

-- QUOTA_PUT: quotas put
insert into quotas (user, client_id, produce, consume, declared, changed_at,
    by_principal, by_client_id, by_address, by_file, by_line)
values (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?);

-- QUOTA_PERCENTAGE: quotas percentage
update quotas set request_percentage = ? where user is ? and client_id is ?;

-- QUOTA_DELETE: quotas delete
delete from quotas where user is ? and client_id is ?;

-- TXN_PUT: transactions put
insert or replace into transactions
values (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?);

-- TXN_DELETE: transactions delete
delete from transactions where transactional_id = ?;

-- TXN_PARTITION_PUT: transaction_partitions put
insert into transaction_partitions values (?, ?, ?, ?);

-- TXN_PARTITIONS_DELETE: transaction_partitions delete
delete from transaction_partitions where transactional_id = ?;

-- TXN_OFFSET_PUT: transaction_offsets put
insert or replace into transaction_offsets
values (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?);

-- TXN_OFFSETS_DELETE: transaction_offsets delete
delete from transaction_offsets where transactional_id = ?;

-- TXN_OFFSETS_SUPERSEDE: transaction_offsets supersede
update transaction_offsets set superseded = 1 where group_id = ?;

-- HOLD_PUT: backup_holds put
insert or replace into backup_holds values (?, ?, ?);

-- HOLD_DELETE: backup_holds delete
delete from backup_holds where id = ?;

-- MIRROR_FACTS_PUT: mirror_partitions put
insert or replace into mirror_partitions
values (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?);

-- MIRROR_FACTS_DELETE: mirror_partitions delete
delete from mirror_partitions where topic = ?;

-- SCHEMA_CONFLICT_PUT: schema_conflicts put
insert or replace into schema_conflicts values (?, ?);

-- REGISTRY_PUT: schema_registry put
insert or replace into schema_registry values (1, ?, ?);

-- SCHEMA_ID_PUT: schema_ids put
insert or replace into schema_ids values (?, ?, ?, ?, ?);

-- SCHEMA_PUT: schemas put
insert or replace into schemas values (?, ?, ?);

-- SCHEMA_DELETE: schemas delete
delete from schemas where id = ?;

-- VERSION_PUT: schema_versions put
insert or replace into schema_versions values (?, ?, ?, ?);

-- VERSION_DELETE: schema_versions delete
delete from schema_versions where subject = ? and version = ?;

-- SUBJECT_PUT: subjects put
insert or replace into subjects (subject, compatibility, mode) values (?, ?, ?);

-- SUBJECT_NORMALIZE: subjects normalize
update subjects set normalize = ?2 where subject = ?1;

-- SUBJECT_DELETE: subjects delete
delete from subjects where subject = ?;

-- DIGEST_PUT: digest put
insert or replace into digest values (1, ?, ?);

-- BARRIER_PUT: barriers put
insert or replace into barriers (topic, phase, since, problem, ends, first_ends,
    tries, wait_ms, change, log_index, epochs)
values (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?);

-- BARRIER_DELETE: barriers delete
delete from barriers where topic = ?;

-- BARRIER_READER_PUT: barrier_readers put
insert into barrier_readers (topic, place, group_id, is_ignored)
values (?, ?, ?, ?);

-- BARRIER_READERS_DELETE: barrier_readers delete
delete from barrier_readers where topic = ?;

-- ALERT_RULE_PUT: alert_rules put
insert or replace into alert_rules values (?, ?, ?, ?, ?);

-- ALERT_RULE_DELETE: alert_rules delete
delete from alert_rules where name = ?;

-- DELETED_ALERT_PUT: deleted_alerts put
insert or replace into deleted_alerts values (?, ?);

-- DELETED_ALERT_DELETE: deleted_alerts delete
delete from deleted_alerts where name = ?;

-- ALERT_PUT: alerts put
insert into alerts values (?, ?, ?, ?, ?, ?);

-- ALERTS_DELETE: alerts delete
delete from alerts where name = ?;

-- TIER_STORE_PUT: tier_store put
insert or replace into tier_store values (1, ?, ?);

-- TIER_PARTITION_PUT: tier_partitions put
insert or replace into tier_partitions values (?, ?, ?, ?, ?);

-- TIER_PARTITION_DELETE: tier_partitions delete
delete from tier_partitions where topic = ? and partition = ?;

-- TIER_OBJECT_PUT: tier_objects put
insert or replace into tier_objects
values (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?);

-- TIER_OBJECT_DELETE: tier_objects delete
delete from tier_objects
where topic = ? and partition = ? and first_offset = ? and log_index = ?;

-- TIER_OBJECTS_DELETE: tier_objects delete all
delete from tier_objects;
