package postgres

// schemaRepairs returns the steps that fix schemas whose contents don't match their recorded
// version. Each step detects its defect in the system catalog, because no checksum reveals it.
func schemaRepairs() []step {
	return []step{
		{eventOrderRepair, lacksEventOrderSQL, addEventOrderSQL},
		{"repair: the functions refer to a former name of the schema", "EXISTS (" + formerNameSQL + ")", renameInFunctionsSQL},
		{"repair: the function dismiss is missing", lacksDismissSQL, addDismissSQL},
	}
}

// This repair is for schemas created by an early revision of migration 1, which didn't order events
// across persistence ids. It assigns all stored events to transaction 1, ordered by time, and
// within a persistence id by sequence number.
const (
	eventOrderRepair   = "repair: the events have no order"
	lacksEventOrderSQL = `EXISTS (SELECT FROM pg_class WHERE oid = to_regclass('@event_slice'))
	AND NOT EXISTS (SELECT FROM pg_attribute WHERE attrelid = to_regclass('@event') AND attname = 'tx')`
	addEventOrderSQL = `ALTER TABLE @event ADD COLUMN tx bigint NOT NULL DEFAULT 1, ADD COLUMN nr integer;
DROP INDEX @event_slice;
UPDATE @event e SET nr = ordered.nr FROM (
	SELECT id, seq, row_number() OVER (ORDER BY stored, id, seq) AS nr
	FROM (SELECT id, seq, max(stored_at) OVER (PARTITION BY id ORDER BY seq) AS stored FROM @event) AS timed
) AS ordered WHERE e.id = ordered.id AND e.seq = ordered.seq;
ALTER TABLE @event ALTER COLUMN tx DROP DEFAULT, ALTER COLUMN nr SET NOT NULL;
CREATE INDEX event_order ON @event (tx, nr) INCLUDE (kind, slice);
ALTER TABLE @journal ADD COLUMN shift bigint NOT NULL DEFAULT 0;
`
)

// This repair adds the database function dismiss, which an early revision of migration 5 didn't
// create.
const (
	lacksDismissSQL = `(SELECT max(version) FROM @migration) = 5 AND to_regprocedure('@dismiss(uuid[])') IS NULL`
	addDismissSQL   = `CREATE FUNCTION @dismiss(former uuid[]) RETURNS void LANGUAGE sql SET lock_timeout = '100ms'
AS $$
	DELETE FROM @writer WHERE id IN (SELECT id FROM @writer WHERE id = ANY (former) ORDER BY id FOR UPDATE);
$$;
`
)

// This repair is for renamed schemas: ALTER SCHEMA RENAME leaves the old name in function bodies.
// It finds the old name in the body of the function append. It replaces that name only where it
// qualifies a table or function, because the names of settings also begin with "troupe.".
const (
	formerNameSQL = `SELECT former, n.oid, nspname FROM pg_proc p JOIN pg_namespace n ON n.oid = pronamespace,
		substring(prosrc FROM 'LOCK TABLE "?(\w+)"?\.event ') AS former
	WHERE n.oid = (SELECT relnamespace FROM pg_class WHERE oid = to_regclass('@migration')) AND proname = 'append' AND former <> nspname`
	renameInFunctionsSQL = `DO $$
DECLARE
	renamed record;
	objects text;
	definition text;
BEGIN
	` + formerNameSQL + ` INTO renamed;
	SELECT string_agg(name, '|') INTO objects FROM (
		SELECT relname FROM pg_class WHERE relnamespace = renamed.oid
		UNION SELECT proname FROM pg_proc WHERE pronamespace = renamed.oid) AS object(name) WHERE name ~ '^\w+$';
	FOR definition IN SELECT pg_get_functiondef(oid) FROM pg_proc WHERE pronamespace = renamed.oid AND prosrc ~ renamed.former LOOP
		EXECUTE regexp_replace(definition, '"?\m' || renamed.former || '"?\.(' || objects || ')\M', quote_ident(renamed.nspname) || '.\1', 'g');
	END LOOP;
END $$;
`
)
