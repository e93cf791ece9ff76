-- 0009_agreements.sql - feature level 9.

-- The offset below which replicas may delete records. Null: the partition has
-- one replica, which decides alone. -1: its leader has yet to propose one.
alter table partitions add column agreed_start integer;
