package postgres

import (
	"embed"
	"fmt"
	"strings"
	"time"

	"github.com/troupe-go/troupe/persistence/internal/migration"
)

// migrations holds the migration scripts. In a script, @ before the name of a table or function is
// a placeholder for the schema. Never edit a script; CONTRIBUTING.md explains how to add one.
//
//go:embed migrations/*.sql
var migrations embed.FS

// Migrations returns SQL that upgrades the tables in schema to this program's version, in one
// transaction. from is their current version, or 0 if there are no tables. [Open] runs the same
// steps unless [Config.ManualMigration] is set.
//
// The SQL skips migrations that are already applied, so it is idempotent, and it is always safe to
// pass 0. If the schema has version 5 or later, processes of earlier releases keep working; see
// [Finalization]. If the SQL has to wait 1.5 s for a table lock, it fails without changing
// anything, and you should run it again.
func Migrations(schema string, from int) (string, error) {
	m, err := newMigrator(Config{Schema: schema}, migrations)
	if err != nil {
		return "", err
	}
	return m.upgradeSQL(from)
}

// Finalization returns the SQL that [Store.Finalize] runs, in one transaction, for deployments with
// [Config.ManualMigration]. The SQL is idempotent. It fails unless the SQL of [Migrations] has been
// run.
func Finalization(schema string) (string, error) {
	m, err := newMigrator(Config{Schema: schema}, migrations)
	if err != nil {
		return "", err
	}
	return m.finalizeSQL(), nil
}

// qualify replaces each @ in sql with the name of schema and a dot.
func qualify(sql, schema string) string { return strings.ReplaceAll(sql, "@", identifier(schema)+".") }

// identifier returns schema as an SQL identifier. It quotes every name except the default, because
// the name may be a reserved word such as "order". [Config.Validate] ensures that no character
// needs escaping.
func identifier(schema string) string {
	if schema == (Config{}).schema() {
		return schema
	}
	return `"` + schema + `"`
}

// step is a change of the schema. The server decides whether the step is needed, after it has taken the
// migration lock, so that a step can be sent any number of times.
type step struct {
	name   string
	needed string // SQL condition that is true if the step still has to run
	sql    string
}

// scriptStep returns a step that runs the migration s and records it as applied.
func scriptStep(s migration.Script) step {
	sql := s.SQL + "\n" + recordSQL(s)
	if s.Kind != migration.Expand {
		sql += fmt.Sprintf("INSERT INTO @migration (version) VALUES (%d);\n", s.Version)
	}
	return step{s.Name, "NOT " + appliedSQL(s), sql}
}

// appliedSQL returns an SQL condition that is true if s has been applied. It mirrors
// [migration.State.Applied].
func appliedSQL(s migration.Script) string {
	if s.Kind == migration.Expand {
		return fmt.Sprintf("EXISTS (SELECT FROM @migration_checksum WHERE version = %d)", s.Version)
	}
	return fmt.Sprintf("EXISTS (SELECT FROM @migration WHERE version >= %d)", s.Version)
}

func recordSQL(s migration.Script) string {
	return fmt.Sprintf("INSERT INTO @migration_checksum (version, name, checksum) VALUES (%d, '%s', '%s') ON CONFLICT DO NOTHING;\n",
		s.Version, s.Name, s.Checksum)
}

// recordTablesSQL creates the version table and the checksum table. Everybody who may use the
// schema may read the checksums: grants that were made before the table existed don't cover it.
const recordTablesSQL = `CREATE TABLE IF NOT EXISTS @migration (version integer PRIMARY KEY, applied_at timestamptz NOT NULL DEFAULT now());
CREATE TABLE @migration_checksum (version integer PRIMARY KEY, name text NOT NULL, checksum text NOT NULL,
	recorded_at timestamptz NOT NULL DEFAULT now());
GRANT SELECT ON @migration_checksum TO PUBLIC;
`

// baseSteps returns the steps that build the schema that every supported release knows. They create
// the schema if necessary, apply the [migration.Base] scripts with versions above from, fix
// contents that don't match the recorded version, and record missing checksums.
func (m migrator) baseSteps(from int) []step {
	schema := m.cfg.schema()
	steps := []step{
		// CREATE SCHEMA IF NOT EXISTS needs a privilege on the database even if the schema exists.
		{"the schema", fmt.Sprintf("NOT EXISTS (SELECT FROM pg_namespace WHERE nspname = '%s')", schema), "CREATE SCHEMA " + identifier(schema) + ";\n"},
		{"the records of migrations", fmt.Sprintf("NOT EXISTS (SELECT FROM pg_tables WHERE schemaname = '%s' AND tablename = 'migration_checksum')", schema), recordTablesSQL},
	}
	steps = append(steps, m.requireSteps(from)...)
	var records string
	var base int
	for _, s := range m.scripts {
		if s.Kind != migration.Base {
			break
		}
		if s.Version > from {
			steps = append(steps, scriptStep(s))
		}
		records, base = records+recordSQL(s), s.Version
	}
	steps = append(steps, schemaRepairs()...)
	return append(steps, step{"checksums that earlier releases didn't record",
		fmt.Sprintf("(SELECT count(*) FROM @migration_checksum WHERE version <= %d) < %[1]d", base), records})
}

// requireSteps returns a step that aborts the transaction unless all migrations up to version have
// been applied. It ignores those that lock out older releases ([migration.Contract]), which only an
// operator applies. It returns nil for version 0.
func (m migrator) requireSteps(version int) []step {
	var applied []string
	for _, s := range m.scripts[:version] {
		if s.Kind != migration.Contract {
			applied = append(applied, appliedSQL(s))
		}
	}
	if len(applied) == 0 {
		return nil
	}
	return []step{{"the version that this SQL starts from", "NOT (" + strings.Join(applied, "\n\tAND ") + ")", fmt.Sprintf(
		"DO $$ BEGIN RAISE 'schema %s is older than version %d: run the SQL that postgres.Migrations(%[1]q, 0) returns'; END $$;\n",
		m.cfg.schema(), version)}}
}

// scriptSteps returns a step for each migration of the given kind whose version is greater than
// from.
func (m migrator) scriptSteps(kind migration.Kind, from int) []step {
	var steps []step
	for _, s := range m.scripts[from:] {
		if s.Kind == kind {
			steps = append(steps, scriptStep(s))
		}
	}
	return steps
}

func (m migrator) upgradeSQL(from int) (string, error) {
	if from < 0 || from > len(m.scripts) {
		return "", fmt.Errorf("version %d: this program knows 0 to %d", from, len(m.scripts))
	}
	return m.transactionSQL(append(m.baseSteps(from), m.scriptSteps(migration.Expand, from)...), maxLockWait, 0), nil
}

func (m migrator) finalizeSQL() string {
	return m.transactionSQL(append(m.baseSteps(len(m.scripts)), m.scriptSteps(migration.Contract, 0)...), maxLockWait, 0)
}

// transactionSQL returns SQL that runs steps in one transaction. lockWait is the timeout for table
// locks, and limit the statement timeout. A limit of 0 keeps the server's setting.
func (m migrator) transactionSQL(steps []step, lockWait, limit time.Duration) string {
	var b strings.Builder
	b.WriteString("BEGIN;\nSET TRANSACTION ISOLATION LEVEL READ COMMITTED;\n") // each step has to see the latest commits
	b.WriteString("SET LOCAL idle_in_transaction_session_timeout = '10s';\n")
	if limit > 0 {
		fmt.Fprintf(&b, "SET LOCAL statement_timeout = '%dms';\n", limit.Milliseconds())
	}
	if m.yields {
		fmt.Fprintf(&b, "SET LOCAL lock_timeout = '%dms';\n", lockWait.Milliseconds())
	}
	// Only one process migrates at a time, of whichever release. A transaction's lock also works
	// through a proxy that pools transactions. Waiting for this lock blocks no table.
	fmt.Fprintf(&b, "SELECT pg_advisory_xact_lock(hashtext('troupe:%s'));\n", m.cfg.schema())
	fmt.Fprintf(&b, "SET LOCAL lock_timeout = '%dms';\n", lockWait.Milliseconds())
	for _, s := range steps {
		fmt.Fprintf(&b, "\n-- %s\nDO $step$ BEGIN IF %s THEN EXECUTE $sql$\n%s$sql$; END IF; END $step$;\n", s.name, s.needed, s.sql)
	}
	b.WriteString("COMMIT;\n")
	return qualify(b.String(), m.cfg.schema())
}
