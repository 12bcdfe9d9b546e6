package cassandra

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/cassandra/internal/cql"
)

const (
	hasKeyspaceCQL = `SELECT keyspace_name FROM system_schema.keyspaces WHERE keyspace_name = ?`
	listTablesCQL  = `SELECT table_name, read_repair, default_time_to_live FROM system_schema.tables WHERE keyspace_name = ? AND table_name IN ?`
	// agreeEvery is the interval at which Open checks whether newly created tables have reached all
	// servers.
	agreeEvery = 100 * time.Millisecond
)

// schemaState describes which parts of the journal's schema exist on one server.
type schemaState struct {
	hasKeyspace bool
	missing     []table
	unfit       error // set if a table has an option that is unsafe for the journal
}

// prepareSchema creates the missing keyspace and tables, and waits until every responding server
// has all tables. After Config.Timeout, a majority of those servers is enough. It creates nothing
// if any server already has all tables.
func prepareSchema(ctx context.Context, db *cql.Session, at location, cfg Config) error {
	states, err := readSchemaStates(ctx, db, at.keyspace, cfg)
	if err != nil {
		return err
	}
	if len(states[0].value.missing) > 0 {
		if err := completeSchema(ctx, states[0], at, cfg); err != nil {
			return err
		}
	}
	for deadline := time.Now().Add(cfg.timeout()); ; {
		behind := slices.IndexFunc(states, func(v answer[schemaState]) bool { return len(v.value.missing) > 0 })
		late := time.Now().After(deadline)
		switch {
		case behind < 0 || late && 2*behind > len(states):
			return states[0].value.unfit
		case late:
			return fmt.Errorf("%w: the server %v still lacks tables of the keyspace %s; check the schema versions with nodetool describecluster",
				persistence.ErrUnavailable, states[behind].server, at.keyspace)
		case !pause(ctx, agreeEvery):
			return ctx.Err()
		}
		if states, err = readSchemaStates(ctx, db, at.keyspace, cfg); err != nil {
			return err
		}
	}
}

// readSchemaStates returns the state of the schema on each responding server, the most complete first.
// It fails if no server responds.
func readSchemaStates(ctx context.Context, db *cql.Session, keyspace string, cfg Config) ([]answer[schemaState], error) {
	states := askServers(ctx, db, cfg.timeout()/2, func(ctx context.Context, s server) (schemaState, error) { return readSchemaState(ctx, s, keyspace) })
	var cause error
	states = slices.DeleteFunc(states, func(v answer[schemaState]) bool {
		cause = cmp.Or(cause, v.err)
		return v.err != nil
	})
	if len(states) == 0 {
		return nil, cmp.Or(ctx.Err(), fmt.Errorf("%w: no server reports its schema: %v", persistence.ErrUnavailable, cause))
	}
	slices.SortStableFunc(states, func(a, b answer[schemaState]) int { return a.value.lacks() - b.value.lacks() })
	return states, nil
}

// lacks returns the number of missing tables, plus one if the keyspace is missing.
func (v schemaState) lacks() int {
	if !v.hasKeyspace {
		return len(v.missing) + 1
	}
	return len(v.missing)
}

func readSchemaState(ctx context.Context, s server, keyspace string) (schemaState, error) {
	names := make([]string, len(tables))
	for i, t := range tables {
		names[i] = tablePrefix + t.name
	}
	v := schemaState{missing: slices.Clone(tables)}
	rows := s.run(ctx, listTablesCQL, keyspace, names)
	var name, readRepair string
	for ttl := 0; rows.Scan(&name, &readRepair, &ttl); {
		v.missing = slices.DeleteFunc(v.missing, func(t table) bool { return tablePrefix+t.name == name })
		v.unfit = cmp.Or(v.unfit, checkOptions(fmt.Sprintf("%q.%s", keyspace, name), readRepair, ttl))
	}
	if err := rows.Close(); err != nil {
		return v, err
	}
	rows = s.run(ctx, hasKeyspaceCQL, keyspace)
	v.hasKeyspace = rows.NumRows() > 0
	return v, rows.Close()
}

func checkOptions(table, readRepair string, ttl int) error {
	switch {
	case !strings.EqualFold(readRepair, "BLOCKING"):
		return fmt.Errorf("%w: a table has read_repair = '%s', with which readers can miss events; run ALTER TABLE %s WITH read_repair = 'BLOCKING'",
			persistence.ErrInvalid, readRepair, table)
	case ttl != 0:
		return fmt.Errorf("%w: the rows of a table expire after %d s, which damages the journal; run ALTER TABLE %s WITH default_time_to_live = 0",
			persistence.ErrInvalid, ttl, table)
	}
	return nil
}

// completeSchema creates the keyspace and tables that one server has reported as missing in state.
// It sends all statements to that server, so that no statement has to wait for schema agreement
// among the servers.
func completeSchema(ctx context.Context, state answer[schemaState], at location, cfg Config) error {
	manual := cfg.ManualSchema || at.manualSchema
	var statements []string
	switch {
	case manual && !state.value.hasKeyspace:
		return fmt.Errorf("%w: the keyspace %q doesn't exist, and the schema is manual; create the keyspace, and %s", persistence.ErrInvalid, at.keyspace, scriptAdvice(at.keyspace))
	case manual:
		return fmt.Errorf("%w: the table %s%s doesn't exist, and the schema is manual; %s", persistence.ErrInvalid, tablePrefix, state.value.missing[0].name, scriptAdvice(at.keyspace))
	case !state.value.hasKeyspace && at.replication == 0:
		return fmt.Errorf("%w: the keyspace %q doesn't exist; create it, or add ?replication=3 to the URL (1 for a single server). A name with capitals needs double quotes",
			persistence.ErrInvalid, at.keyspace)
	case !state.value.hasKeyspace:
		if err := checkNewKeyspace(ctx, state.server, at.keyspace, at.replication); err != nil {
			return err
		}
		statements = append(statements, createKeyspace(at.keyspace, at.replication))
	}
	for _, t := range state.value.missing {
		statements = append(statements, t.create(at.keyspace))
	}
	for _, text := range statements {
		switch err := state.server.run(ctx, text).Close(); {
		case ctx.Err() != nil:
			return ctx.Err()
		case isUnauthorized(err):
			return fmt.Errorf("%w: create the schema: %v; grant the permission, or %s", persistence.ErrInvalid, err, scriptAdvice(at.keyspace))
		case err != nil:
			return fmt.Errorf("%w: create the schema on the server %v: %v; the next start continues", persistence.ErrUnavailable, state.server, err)
		}
	}
	return nil
}

func scriptAdvice(keyspace string) string {
	if keyspace != strings.ToLower(keyspace) {
		keyspace = `'"` + keyspace + `"'`
	}
	return "run the output of this command with cqlsh: go run github.com/troupe-go/troupe/persistence/cassandra/cmd/schema " + keyspace
}
