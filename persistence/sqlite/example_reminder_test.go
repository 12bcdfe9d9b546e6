package sqlite_test

import (
	"context"
	"database/sql"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/troupe-go/troupe/persistence/reminder"
)

// Reminders need an SQLite file that is separate from the journal's. That file can also hold the
// tables of projections.
func Example_reminders() {
	dir, err := os.MkdirTemp("", "troupe")
	if err != nil {
		fmt.Println(err)
		return
	}
	defer func() { _ = os.RemoveAll(dir) }()
	db, err := sql.Open("sqlite", "file:"+filepath.Join(dir, "tables.db")+"?_pragma=busy_timeout(5000)&_txlock=immediate")
	if err != nil {
		fmt.Println(err)
		return
	}
	defer func() { _ = db.Close() }()
	store := &reminder.SQL{DB: db} // for reminder.Config.Store

	key := reminder.Key{Entity: "7", Name: "overdue"}
	due := reminder.Occurrence{Due: time.Date(2030, 1, 31, 0, 0, 0, 0, time.UTC)}
	fmt.Println(store.Set(context.Background(), "invoice", reminder.Record{Key: key, Occurrence: due}))
	found, err := store.List(context.Background(), "invoice", "7")
	fmt.Println(len(found), err)
	// Output:
	// <nil>
	// 1 <nil>
}
