// Command journal finds and repairs damage in a journal, and copies a journal into another store.
// Package persistence/repair does the work. Copy this program to add your own stores and event
// types.
//
//	go run ./examples/journal verify journal.db
//	go run ./examples/journal copy journal.db postgres://localhost/shop -apply
//	go run ./examples/journal sql 0
//	go run ./examples/journal finalize journal.db -apply
package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/troupe-go/troupe/persistence/postgres"
	"github.com/troupe-go/troupe/persistence/repair"
	"github.com/troupe-go/troupe/persistence/sqlite"
)

func main() {
	if err := run(os.Stdout, os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(out io.Writer, args []string) error {
	if len(args) > 0 && (args[0] == "sql" || args[0] == "finalize") {
		return runSchema(out, args)
	}
	tool := repair.Tool{Open: open, Out: out} // also set Types, to decode your own events
	return repair.Run(context.Background(), tool, args)
}

// open opens the journal at name, which is a PostgreSQL URL or the path of an SQLite file. If
// change is true, it opens the journal for repairs. The returned function closes the store.
func open(ctx context.Context, name string, change bool) (repair.Store, func() error, error) {
	if strings.Contains(name, "://") {
		s, err := postgres.Open(ctx, name, postgres.Config{Repair: change})
		if err != nil {
			return nil, nil, err
		}
		return s, s.Close, nil
	}
	s, err := sqlite.Open(name, sqlite.Config{Repair: change})
	if err != nil {
		return nil, nil, err
	}
	return s, s.Close, nil
}
