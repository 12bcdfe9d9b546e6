-- A new era or owner must wait for the writes in progress. Locking the table head does that, but the
-- lock also waits for a VACUUM of that table, which can run for hours. This migration changes no
-- table. It gives begin_era a second way to wait, which earlier releases then use too.

-- Waits until the transactions that may have read the row in journal have finished writing, and makes
-- later ones wait for the caller's transaction. The caller must not have read that row yet, or two
-- callers could deadlock.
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
	vacuum   integer;
	readers  text;
BEGIN
	PERFORM pg_advisory_xact_lock(hashtext('troupe writers'), '@journal'::regclass::oid::integer);
	LOOP
		BEGIN
			PERFORM set_config('lock_timeout', ceil(1000 * extract(epoch FROM wait))::text, true);
			LOCK TABLE @head IN EXCLUSIVE MODE;
			EXIT;
		EXCEPTION WHEN lock_not_available THEN
			SELECT pid INTO vacuum FROM pg_locks WHERE granted AND mode = 'ShareUpdateExclusiveLock' AND relation = '@head'::regclass
				AND database = (SELECT oid FROM pg_database WHERE datname = current_database());
		END;
		-- The lock on journal also blocks readers, on standbys too, so it is only for this case.
		CONTINUE WHEN vacuum IS NULL;
		BEGIN
			PERFORM set_config('lock_timeout', '250', true);
			LOCK TABLE @journal IN ACCESS EXCLUSIVE MODE;
			EXIT;
		EXCEPTION WHEN lock_not_available THEN
			SELECT string_agg(DISTINCT pid::text, ', ') INTO readers FROM pg_locks WHERE granted AND relation = '@journal'::regclass
				AND pid <> pg_backend_pid() AND database = (SELECT oid FROM pg_database WHERE datname = current_database());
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
	-- This is the lock of await_writers. It comes before history reads the table journal, because a
	-- caller that had read that table and waited here would be in the way of the first caller.
	PERFORM pg_advisory_xact_lock(hashtext('troupe writers'), '@journal'::regclass::oid::integer);
	IF (SELECT lasting FROM @history(0)) THEN
		RETURN;
	END IF;
	PERFORM @await_writers();
	IF (SELECT lasting FROM @history(0)) THEN -- a call that began before this migration doesn't take that lock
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
