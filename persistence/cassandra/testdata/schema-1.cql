-- The tables of a Troupe journal, version 1. Running these statements again does no harm.
-- Create the keyspace first, for example with:
--   CREATE KEYSPACE IF NOT EXISTS "shop" WITH replication = {'class': 'NetworkTopologyStrategy', 'replication_factor': 3}
-- The nodes need the permissions SELECT and MODIFY on the keyspace. The doctor also needs SELECT on system_views.settings.
-- The ids of the tables follow from their names. To start over, choose a new keyspace: a server that misses a DROP keeps its data.

CREATE TABLE IF NOT EXISTS "shop".troupe_journal (
  key int PRIMARY KEY, id text, version int, owner text, stamp blob, logs int
) WITH ID = eb04157b-22b3-8256-b311-ecd61d772a14
  AND comment = 'The identity, the version and the owner of the journal, in one row'
  AND read_repair = 'BLOCKING'
  AND speculative_retry = '50ms'
  AND additional_write_policy = '50ms';

CREATE TABLE IF NOT EXISTS "shop".troupe_history (
  id text, section tinyint, seq bigint,
  highest bigint STATIC, deleted bigint STATIC, fence blob STATIC, settled bigint STATIC, provisional bigint STATIC,
  deleted_commit bigint STATIC, deleted_index bigint STATIC, large boolean STATIC, revision bigint STATIC,
  offset_commit bigint, offset_index bigint, epoch blob, name text, time bigint, tags frozen<list<text>>, payload blob, size int, checksum int,
  PRIMARY KEY (id, section, seq)
) WITH ID = edc6e936-a0f5-8581-8893-572e5547b6ad
  AND comment = 'The head, the events and the snapshots of each persistence id'
  AND read_repair = 'BLOCKING'
  AND speculative_retry = '50ms'
  AND additional_write_policy = '50ms'
  AND compaction = {'class': 'LeveledCompactionStrategy'};

CREATE TABLE IF NOT EXISTS "shop".troupe_chunks (
  upload bigint, log int, part int, data blob, PRIMARY KEY ((upload, log), part)
) WITH ID = 7ef8525d-67a3-8b65-99d0-e1e2235f1f17
  AND comment = 'The payloads of large snapshots'
  AND read_repair = 'BLOCKING'
  AND speculative_retry = '50ms'
  AND additional_write_policy = '50ms';

CREATE TABLE IF NOT EXISTS "shop".troupe_uploads (
  id text, seq bigint, upload bigint, log int, PRIMARY KEY (id, seq, upload, log)
) WITH ID = a49e3e7e-26da-87ff-b002-1aba32af3ced
  AND comment = 'The list by which chunks are deleted'
  AND read_repair = 'BLOCKING'
  AND speculative_retry = '50ms'
  AND additional_write_policy = '50ms';

CREATE TABLE IF NOT EXISTS "shop".troupe_register (
  key int, log int, top bigint STATIC, beat bigint, promise bigint, PRIMARY KEY (key, log)
) WITH ID = ceb57882-3312-8241-898f-a0ad945f7a3e
  AND comment = 'The logs of the processes that are appending'
  AND read_repair = 'BLOCKING'
  AND speculative_retry = '50ms'
  AND additional_write_policy = '50ms'
  AND gc_grace_seconds = 10800;

CREATE TABLE IF NOT EXISTS "shop".troupe_seals (
  log int PRIMARY KEY, seal bigint
) WITH ID = 3420ea78-13ff-831c-a895-54698747158a
  AND comment = 'The logs that readers no longer wait for'
  AND read_repair = 'BLOCKING'
  AND speculative_retry = '50ms'
  AND additional_write_policy = '50ms';

CREATE TABLE IF NOT EXISTS "shop".troupe_pages (
  bucket bigint, time bigint, log int, tickets blob, PRIMARY KEY (bucket, time, log)
) WITH ID = 1740715f-8bd0-879c-aaf6-7caaec994bde
  AND comment = 'The order of all appends, by minute and lane'
  AND read_repair = 'BLOCKING'
  AND speculative_retry = '50ms'
  AND additional_write_policy = '50ms';

CREATE TABLE IF NOT EXISTS "shop".troupe_buckets (
  level int, parent bigint, child bigint, PRIMARY KEY ((level, parent), child)
) WITH ID = b411aa0c-289c-823f-9d6c-072623e22b24
  AND comment = 'A tree of the buckets that have pages'
  AND read_repair = 'BLOCKING'
  AND speculative_retry = '50ms'
  AND additional_write_policy = '50ms';

CREATE TABLE IF NOT EXISTS "shop".troupe_ids (
  node blob, section tinyint, entry blob, PRIMARY KEY (node, section, entry)
) WITH ID = 9c34fbb1-833c-87f7-bfcb-02bf1f10fc71
  AND comment = 'A tree of the persistence ids'
  AND read_repair = 'BLOCKING'
  AND speculative_retry = '50ms'
  AND additional_write_policy = '50ms';

CREATE TABLE IF NOT EXISTS "shop".troupe_progress (
  name text PRIMARY KEY, version bigint, writer bigint, offset_commit bigint, offset_index bigint, paused boolean, fence blob, source text
) WITH ID = b6ecee3d-e2bf-842f-baea-5ff2ea6b2da2
  AND comment = 'The progress of projections'
  AND read_repair = 'BLOCKING'
  AND speculative_retry = '50ms'
  AND additional_write_policy = '50ms';

CREATE TABLE IF NOT EXISTS "shop".troupe_leases (
  name text PRIMARY KEY, version bigint, writer bigint, owner blob, fencing_token bigint, nanoseconds bigint
) WITH ID = a452893f-c831-8d01-8725-abc064369ff1
  AND comment = 'The leases'
  AND read_repair = 'BLOCKING'
  AND speculative_retry = '50ms'
  AND additional_write_policy = '50ms';
