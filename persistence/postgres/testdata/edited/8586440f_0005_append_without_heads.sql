-- An append used to check and update the head of each persistence id, which cost the server a quarter
-- of its work and left a dead row each time. Now a writer that has written to a head remembers it, and
-- appends without reading it again. Whoever else comes to the head first deletes the row of that
-- writer, so that the writer's next append fails.
--
-- Programs of earlier versions that still run are refused by these names: they would know nothing of
-- the writers.
DROP FUNCTION @append(uuid, bigint, text[], bigint[], bytea[], text[], bytea[], bigint[], text[], bigint[], text[], smallint[], bigint[]);
ALTER TABLE @head RENAME COLUMN highest TO known_to; -- events up to this one were appended before the row was last written
ALTER TABLE @head ADD COLUMN writer uuid; -- may append without reading this row, while it has one in @writer

-- Appends events of different ids in one round trip. The arrays have an element for each event. The
-- caller must be the writer of all heads, and know that the events come next. Returns false, and
-- appends nothing, if the writer has no row any more.
--
-- The server keeps the plans of a function for the whole connection. They must suit tables of any
-- size, so the only way left to find a row is by an index.
CREATE FUNCTION @append(writing uuid, ids text[], seqs bigint[], epochs bytea[], names text[], payloads bytea[],
	times bigint[], tag_lists text[], crcs bigint[], kinds text[], slices smallint[])
RETURNS boolean LANGUAGE plpgsql
SET plan_cache_mode = force_generic_plan SET enable_seqscan = off SET enable_bitmapscan = off SET jit = off
SET lock_timeout = '100ms'
AS $$
DECLARE
	number bigint;
BEGIN
	IF current_setting('synchronous_commit') = 'off' THEN
		PERFORM set_config('synchronous_commit', 'on', true);
	END IF;
	-- Readers assume that a transaction with a number but without this lock writes no events.
	LOCK TABLE @event IN ROW EXCLUSIVE MODE;
	-- Whoever deletes the writer waits for this lock, and so for the end of the transaction.
	SELECT shift + pg_current_xact_id()::text::bigint INTO number FROM @journal, @writer w
		WHERE one AND w.id = writing AND server = pg_postmaster_start_time() FOR KEY SHARE OF w;
	IF number IS NULL THEN
		RETURN false;
	END IF;
	INSERT INTO @event (id, seq, epoch, name, payload, at, tags, crc, kind, slice, tx, nr)
		SELECT ids[nr], seqs[nr], epochs[nr], names[nr], payloads[nr], times[nr], tag_lists[nr]::text[],
			crcs[nr], kinds[nr], slices[nr], number, nr
		FROM generate_series(1, cardinality(ids)) AS nr;
	RETURN true;
END $$;
