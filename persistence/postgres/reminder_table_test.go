package postgres_test

import (
	"context"
	"database/sql"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/testing/pgtest"
	"github.com/troupe-go/troupe/persistence/postgres"
	"github.com/troupe-go/troupe/persistence/reminder"
	"github.com/troupe-go/troupe/testkit"
)

// reminderDatabase is a database in which services set reminders.
type reminderDatabase struct {
	t   *testing.T
	url string
	db  *sql.DB
}

func newReminderDatabase(t *testing.T) reminderDatabase {
	url := pgtest.Database(t)
	db, err := sql.Open("pgx", url)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, db.Close()) })
	return reminderDatabase{t, url, db}
}

// set sets a reminder through a new service.
func (d reminderDatabase) set(store *reminder.SQL, kind, name string) error {
	store.DB = d.db
	service, err := reminder.New(testkit.New(d.t), reminder.Config[any]{Name: kind, Store: store})
	require.NoError(d.t, err)
	return service.Set(context.Background(), reminder.Reminder{Entity: "1", Name: name, At: time.Now()})
}

func (d reminderDatabase) names(table string) (names string) {
	require.NoError(d.t, d.db.QueryRow("SELECT coalesce(string_agg(name, ' ' ORDER BY name), '') FROM "+table).Scan(&names))
	return names
}

func TestApplicationsKeepTheirRemindersApart(t *testing.T) {
	d := newReminderDatabase(t)
	standard, keyword := open(t, d.url, postgres.Config{}), open(t, d.url, postgres.Config{Schema: "order"})
	require.ErrorContains(t, d.set(&reminder.SQL{}, "invoice", "guess"), "set SQL.Journal")
	require.NoError(t, d.set(&reminder.SQL{Journal: standard}, "invoice", "a"))
	require.NoError(t, d.set(&reminder.SQL{Journal: keyword}, "invoice", "b"))
	require.NoError(t, d.set(&reminder.SQL{Schema: "order"}, "invoice", "c"))
	require.Equal(t, "a", d.names("troupe.reminder"))
	require.Equal(t, "b c", d.names(`"order".reminder`))

	other := newReminderDatabase(t) // without a journal
	require.NoError(t, other.set(&reminder.SQL{Journal: standard}, "invoice", "a"))
	require.ErrorContains(t, other.set(&reminder.SQL{Journal: keyword}, "invoice", "b"), "belong to the journal "+standard.ID())
	require.NoError(t, other.set(&reminder.SQL{Journal: keyword}, "cart", "c"))
	require.Equal(t, "a c", other.names("troupe_reminder"))
}

func TestRemindersStayInTheirTableWhenAnotherAppears(t *testing.T) {
	d := newReminderDatabase(t)
	require.NoError(t, d.set(&reminder.SQL{}, "early", "a"))
	journal := open(t, d.url, postgres.Config{})
	require.NoError(t, d.set(&reminder.SQL{Journal: journal}, "late", "b"))
	require.NoError(t, d.set(&reminder.SQL{}, "early", "c"))
	require.NoError(t, d.set(&reminder.SQL{}, "late", "d"))
	require.Equal(t, "a c", d.names("troupe_reminder"))
	require.Equal(t, "b d", d.names("troupe.reminder"))

	require.ErrorContains(t, d.set(&reminder.SQL{Journal: journal}, "early", "e"), "move them")
	require.NoError(t, d.set(&reminder.SQL{Schema: "troupe"}, "early", "e"))
	require.ErrorContains(t, d.set(&reminder.SQL{}, "early", "f"), "move them")
}
