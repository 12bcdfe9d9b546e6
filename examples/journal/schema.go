package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"

	"github.com/troupe-go/troupe/persistence/postgres"
	"github.com/troupe-go/troupe/persistence/sqlite"
)

const schemaUsage = `sql VERSION     print the SQL that upgrades the tables in PostgreSQL; 0 suits every schema
sql finalize    print the SQL that finalizes them
finalize STORE  list the pending contract migrations; -apply applies them

-schema NAME names the schema in PostgreSQL, if it isn't troupe.`

// runSchema runs the commands for schema migrations.
func runSchema(out io.Writer, args []string) error {
	flags := flag.NewFlagSet("", flag.ContinueOnError)
	flags.SetOutput(io.Discard)
	apply, schema := flags.Bool("apply", false, ""), flags.String("schema", "troupe", "")
	var words []string
	for len(args) > 0 { // accept flags both before and after the arguments
		if err := flags.Parse(args); err != nil {
			return fmt.Errorf("%w\n%s", err, schemaUsage)
		}
		args = flags.Args()
		if len(args) > 0 {
			words, args = append(words, args[0]), args[1:]
		}
	}
	switch {
	case len(words) != 2:
		return fmt.Errorf("%s takes one argument\n%s", words[0], schemaUsage)
	case words[0] == "sql":
		return printSQL(out, *schema, words[1])
	}
	return finalize(context.Background(), out, words[1], *schema, *apply)
}

// printSQL prints the script that upgrades the PostgreSQL tables from the given schema version. If
// version is "finalize", it prints the script of the contract migrations instead.
func printSQL(out io.Writer, schema, version string) error {
	var script string
	from, err := strconv.Atoi(version)
	switch {
	case version == "finalize":
		script, err = postgres.Finalization(schema)
	case err != nil:
		return fmt.Errorf("version %q: want a number, or finalize", version)
	default:
		script, err = postgres.Migrations(schema, from)
	}
	if err == nil {
		_, err = io.WriteString(out, script)
	}
	return err
}

// finalizer is the part of an SQLite or PostgreSQL store that the finalize command uses.
type finalizer interface {
	PendingContractions(context.Context) ([]string, error)
	Finalize(context.Context) error
	Close() error
}

// openExisting opens the journal at name. It fails if the journal doesn't exist, so that a mistyped
// name doesn't create a new one. A PostgreSQL schema may be migrated only if apply is true.
func openExisting(ctx context.Context, name, schema string, apply bool) (finalizer, error) {
	if !strings.Contains(name, "://") {
		if _, err := os.Stat(name); err != nil {
			return nil, err
		}
		return sqlite.Open(name, sqlite.Config{})
	}
	s, err := postgres.Open(ctx, name, postgres.Config{Schema: schema, ManualMigration: true})
	if mismatch, ok := errors.AsType[*postgres.SchemaError](err); ok && mismatch.Have == 0 {
		return nil, fmt.Errorf("schema %s has no journal; check the URL and -schema", schema)
	}
	if err != nil || !apply {
		return s, err
	}
	if err := s.Close(); err != nil {
		return nil, err
	}
	return postgres.Open(ctx, name, postgres.Config{Schema: schema})
}

func finalize(ctx context.Context, out io.Writer, name, schema string, apply bool) (err error) {
	s, err := openExisting(ctx, name, schema, apply)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, s.Close()) }()
	pending, err := s.PendingContractions(ctx)
	list := strings.Join(pending, ", ")
	switch {
	case err != nil:
	case len(pending) == 0:
		fmt.Fprintln(out, "no contract migration is pending")
	case !apply:
		fmt.Fprintf(out, "pending: %s\nadd -apply once no process of an earlier release runs; there is no rollback afterwards\n", list)
	default:
		if err = s.Finalize(ctx); err == nil {
			fmt.Fprintln(out, "applied:", list)
		}
	}
	return err
}
