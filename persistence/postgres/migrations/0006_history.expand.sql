-- The history of the journal is a sequence of eras. A new era begins whenever the data may have been
-- replaced by an earlier copy: after a restart of the server, a failover or a restore. Its positions
-- (event.tx) start at the time of day in microseconds, and so beyond all positions that a lost part of the
-- history has issued. The positions in between belong to no era, and readers that have one are refused.
CREATE TABLE @era (
	base     bigint      PRIMARY KEY, -- the positions of the era are greater
	previous bigint      NOT NULL,    -- the last position of earlier eras
	-- The era lasts while all of these are true of the server.
	server   timestamptz NOT NULL DEFAULT pg_postmaster_start_time(),
	database oid         NOT NULL,
	shift    bigint      NOT NULL,
	written  xid8        NOT NULL DEFAULT pg_current_xact_id() -- differs from xmin in a restored dump
);

-- The newest deleted event of each persistence id. Its position stays issued, and a reader that passes the
-- position learns that it has missed events.
CREATE TABLE @deletion (
	id         text     COLLATE "C" PRIMARY KEY,
	seq        bigint   NOT NULL,
	kind       text     COLLATE "C" NOT NULL,
	slice      smallint NOT NULL,
	tx         bigint   NOT NULL,
	nr         integer  NOT NULL,
	tagged     boolean  NOT NULL, -- any deleted event of the id had tags
	superseded boolean  NOT NULL  -- the events are earlier versions of a durable state
);
CREATE INDEX deletion_order ON @deletion (tx, nr);

-- Whoever may read events may read their deletions.
DO $$
DECLARE
	reader text;
BEGIN
	FOR reader IN SELECT DISTINCT CASE WHEN grantee = 0 THEN 'PUBLIC' ELSE grantee::regrole::text END
		FROM pg_class, aclexplode(coalesce(relacl, acldefault('r', relowner))) WHERE oid = '@event'::regclass AND privilege_type = 'SELECT'
	LOOP
		EXECUTE 'GRANT SELECT ON @deletion TO ' || reader;
	END LOOP;
END $$;

-- A trigger also records the deletions of earlier releases and of administrators. The functions run with
-- their owner's rights, because existing grants don't cover the new tables.
CREATE FUNCTION @record_deletion() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET jit = off
AS $$
BEGIN
	INSERT INTO @deletion AS d
		SELECT DISTINCT ON (id) id, seq, kind, slice, tx, nr, bool_or(tags IS NOT NULL) OVER (PARTITION BY id),
			coalesce(id = ANY (nullif(current_setting('troupe_deletion.superseded', true), '')::text[]), false)
		FROM deleted ORDER BY id, tx DESC, nr DESC
	ON CONFLICT (id) DO UPDATE SET tagged = d.tagged OR excluded.tagged, superseded = d.superseded OR excluded.superseded,
		seq = CASE WHEN (excluded.tx, excluded.nr) > (d.tx, d.nr) THEN excluded.seq ELSE d.seq END,
		nr = CASE WHEN (excluded.tx, excluded.nr) > (d.tx, d.nr) THEN excluded.nr ELSE d.nr END,
		tx = greatest(excluded.tx, d.tx);
	RETURN NULL;
END $$;
CREATE TRIGGER record_deletion AFTER DELETE ON @event REFERENCING OLD TABLE AS deleted
	FOR EACH STATEMENT EXECUTE FUNCTION @record_deletion();

-- lasting says whether the newest era goes on. issued is the last position that a reader can have.
-- common is NULL if the position wanted belongs to the history, and else the last one before it that does.
CREATE FUNCTION @history(wanted bigint, OUT lasting boolean, OUT issued bigint, OUT common bigint)
LANGUAGE plpgsql STABLE SECURITY DEFINER SET search_path = pg_catalog, pg_temp
SET plan_cache_mode = force_generic_plan SET enable_seqscan = off SET enable_bitmapscan = off SET jit = off
AS $$
DECLARE
	newest  bigint;
	counter bigint;
BEGIN
	SELECT pg_snapshot_xmax(pg_current_snapshot())::text::bigint + j.shift - 1, e.base,
		e.server = pg_postmaster_start_time() AND e.shift = j.shift AND e.xmin = e.written::xid
			AND e.database = (SELECT oid FROM pg_database WHERE datname = current_database()),
		greatest(0, e.base, (SELECT max(tx) FROM @event), (SELECT max(tx) FROM @deletion))
	INTO counter, newest, lasting, issued
	FROM @journal j LEFT JOIN (SELECT *, xmin FROM @era ORDER BY base DESC LIMIT 1) e ON true WHERE one;
	lasting := coalesce(lasting AND issued <= counter, false);
	IF lasting THEN
		issued := counter;
	ELSIF newest IS NULL AND EXISTS (SELECT FROM @head) THEN -- earlier releases have deleted events without a record
		issued := greatest(issued, counter, (SELECT max(tx) FROM @projection));
	END IF;
	SELECT previous INTO common FROM (SELECT previous FROM @era WHERE base > wanted ORDER BY base LIMIT 1) e WHERE previous < wanted;
	IF common IS NULL AND wanted > issued THEN
		common := issued;
	END IF;
END $$;

-- Begins an era unless the newest one lasts. It must be called at the isolation level READ COMMITTED.
CREATE FUNCTION @begin_era() RETURNS void LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp
AS $$
DECLARE
	past    record;
	start   bigint;
	taken   bigint;
	shifted bigint;
BEGIN
	IF (SELECT lasting FROM @history(0)) OR current_setting('transaction_read_only') = 'on' THEN
		RETURN;
	END IF;
	-- Every transaction that writes locks heads or the row of its writer before it reads the shift. So
	-- this waits for those that have begun, and later ones see the new shift.
	LOCK TABLE @head IN EXCLUSIVE MODE;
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

-- What the progress belongs to: the journal, the filter and the number of parts. NULL: not recorded yet.
ALTER TABLE @projection ADD COLUMN source text;
