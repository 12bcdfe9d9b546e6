-- This migration keeps a VACUUM from stopping writes, and makes a backup slow them less.
-- It changes no table. It replaces two functions under their old names, so that earlier releases use them too.

-- A new era or owner must wait for the writes in progress. This function waits until the transactions
-- that may have read the row in journal have ended, and makes later ones wait for the caller's
-- transaction. The caller must hold no lock on journal yet, or two callers would block each other.
--
-- Either of two locks is enough, because a writer of any release locks heads before it reads the row,
-- and keeps both locks until it commits. An append that locks no head locks the row of its writer
-- instead, so the caller must delete those rows next. A VACUUM conflicts only with the lock on head,
-- and a backup by pg_dump only with the lock on journal.
CREATE FUNCTION @await_writers() RETURNS void LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp
AS $$
DECLARE
	usual    text     := current_setting('lock_timeout');
	patience interval := nullif(current_setting('statement_timeout')::interval, '0') / 2;
	-- After deadlock_timeout, the server cancels an ordinary autovacuum that is in the way.
	wait     interval := least(current_setting('deadlock_timeout')::interval + '250 ms', patience);
	here     oid      := (SELECT oid FROM pg_database WHERE datname = current_database());
	earlier  text[]   := ARRAY(SELECT virtualtransaction FROM pg_locks WHERE granted AND database = here AND relation = '@journal'::regclass);
	vacuum   integer;
	readers  text;
BEGIN
	LOOP
		BEGIN
			PERFORM set_config('lock_timeout', ceil(1000 * extract(epoch FROM wait))::text, true);
			LOCK TABLE @head IN EXCLUSIVE MODE;
			EXIT;
		EXCEPTION WHEN lock_not_available THEN
			SELECT pid INTO vacuum FROM pg_locks
				WHERE granted AND database = here AND relation = '@head'::regclass AND mode = 'ShareUpdateExclusiveLock';
		END;
		-- The lock on journal also blocks readers, on standbys too, so it is only for this case.
		CONTINUE WHEN vacuum IS NULL;
		BEGIN
			PERFORM set_config('lock_timeout', '250', true);
			LOCK TABLE @journal IN ACCESS EXCLUSIVE MODE;
			EXIT;
		EXCEPTION WHEN lock_not_available THEN
			SELECT string_agg(DISTINCT pid::text, ', ') INTO readers FROM pg_locks -- those that have held it all the time
				WHERE granted AND relation = '@journal'::regclass AND virtualtransaction = ANY (earlier);
		END;
		-- Fail before the statement times out, so that the error can name the cause.
		IF readers IS NOT NULL AND clock_timestamp() > statement_timestamp() + patience THEN
			RAISE object_in_use USING MESSAGE = format('writes wait for one of two things to end: a VACUUM of %s (server process %s), '
				'or a backup or another long transaction (server process %s); to cancel the VACUUM, run SELECT pg_cancel_backend(%2$s)',
				'@head', vacuum, readers);
		END IF;
	END LOOP;
	PERFORM set_config('lock_timeout', usual, true);
END $$;

-- begin_era runs with the rights of its owner, who may not be the user that runs this migration.
DO $$
BEGIN
	EXECUTE 'ALTER FUNCTION @await_writers() OWNER TO ' || (SELECT proowner::regrole FROM pg_proc WHERE oid = '@begin_era'::regproc);
END $$;

-- Begins an era unless the newest one lasts. It must be called at the isolation level READ COMMITTED.
CREATE OR REPLACE FUNCTION @begin_era() RETURNS void LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp
AS $$
DECLARE
	past    record;
	start   bigint;
	taken   bigint;
	shifted bigint;
BEGIN
	IF current_setting('transaction_read_only') = 'on' THEN
		RETURN;
	END IF;
	BEGIN
		IF (SELECT lasting FROM @history(0)) THEN
			RETURN;
		END IF;
		-- history has read the table journal. Only rolling this block back releases that lock.
		RAISE no_data_found;
	EXCEPTION WHEN no_data_found THEN
	END;
	PERFORM @await_writers();
	IF (SELECT lasting FROM @history(0)) THEN
		RETURN;
	END IF;
	DELETE FROM @writer WHERE server <> '-infinity'; -- the others are heartbeats
	SELECT * INTO past FROM @history(0);
	SELECT greatest(past.issued, pg_snapshot_xmax(pg_current_snapshot())::text::bigint + shift) INTO taken FROM @journal;
	start := extract(epoch FROM clock_timestamp() - timestamptz '2020-01-01 00:00:00+00') * 1000000;
	IF start <= taken THEN -- the clock is behind: a random leap makes it unlikely to meet a lost era
		start := taken + ((1 + random()) * 2 ^ 32)::bigint;
	END IF;
	UPDATE @journal SET shift = start + 1 - pg_snapshot_xmin(pg_current_snapshot())::text::bigint RETURNING shift INTO shifted;
	IF FOUND THEN
		INSERT INTO @era (base, previous, database, shift)
			SELECT start, past.issued, oid, shifted FROM pg_database WHERE datname = current_database();
	END IF;
END $$;

-- Records the newest deleted event of each id, as in migration 6, with one exception. A busy durable
-- state deletes old versions all the time. While a backup's snapshot is open, each update of its record
-- would check the uniqueness of the key against all earlier updates. So from its 1024th version on, the
-- position is kept in a second row, which is replaced under a new key each time. Readers don't notice:
-- they use only the slice and the position of a row that is marked as superseded.
CREATE OR REPLACE FUNCTION @record_deletion() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp
SET plan_cache_mode = force_generic_plan SET enable_seqscan = off SET enable_bitmapscan = off SET jit = off
AS $$
DECLARE
	states text[] := nullif(current_setting('troupe_deletion.superseded', true), '')::text[];
	newest record;
	prefix text;
BEGIN
	FOR newest IN SELECT DISTINCT ON (id) id, seq, kind, slice, tx, nr, min(seq) OVER (PARTITION BY id) AS first,
			bool_or(tags IS NOT NULL) OVER (PARTITION BY id) AS tagged, coalesce(id = ANY (states), false) AS superseded
		FROM deleted ORDER BY id, tx DESC, nr DESC
	LOOP
		IF newest.first > 1024 THEN
			prefix := 'troupe.superseded/' || newest.id || '/';
			-- "tx + 0" keeps the planner from using the index of positions.
			DELETE FROM @deletion WHERE id = prefix || (newest.first - 1) AND tx + 0 <= newest.tx;
			IF newest.superseded AND (SELECT superseded FROM @deletion WHERE id = newest.id) THEN
				newest.id := prefix || newest.seq;
			END IF;
		END IF;
		INSERT INTO @deletion AS d
			VALUES (newest.id, newest.seq, newest.kind, newest.slice, newest.tx, newest.nr, newest.tagged, newest.superseded)
		ON CONFLICT (id) DO UPDATE SET tagged = d.tagged OR excluded.tagged, superseded = d.superseded OR excluded.superseded,
			seq = CASE WHEN (excluded.tx, excluded.nr) > (d.tx, d.nr) THEN excluded.seq ELSE d.seq END,
			nr = CASE WHEN (excluded.tx, excluded.nr) > (d.tx, d.nr) THEN excluded.nr ELSE d.nr END,
			tx = greatest(excluded.tx, d.tx);
	END LOOP;
	RETURN NULL;
END $$;
