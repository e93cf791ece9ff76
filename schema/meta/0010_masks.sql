-- 0010_masks.sql - feature level 10.
--
-- From this level on, the stored sources of plugins may use
-- keys of the manifest that older brokers refuse.

-- The checkpoint that each pipeline has committed last.
create table pipeline_checkpoints (
    pipeline   text primary key,
    checkpoint text not null
) without rowid;
