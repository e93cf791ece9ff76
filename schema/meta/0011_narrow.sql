-- 0011_narrow.sql - feature level 11.

-- The producers that see only the first partitions of a partitioner's topic.
alter table plugin_attachments add column narrow text;
alter table plugin_history add column narrow text;
alter table plugin_history add column old_narrow text;

-- The topics that config.lua has given an owner or a description.
create view topic_owners as
select topic,
    cast(max(iif(name = 'tidemark.owner', value, null)) as text) as team,
    cast(max(iif(name = 'tidemark.description', value, null)) as text)
        as description
from topic_configs where name in ('tidemark.owner', 'tidemark.description')
group by topic;
