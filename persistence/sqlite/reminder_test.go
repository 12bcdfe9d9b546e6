package sqlite_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/persistence/reminder"
	"github.com/troupe-go/troupe/persistence/reminder/remindertest"
	"github.com/troupe-go/troupe/remote"
	"github.com/troupe-go/troupe/testkit"
	"github.com/troupe-go/troupe/testkit/memnet"
)

func TestSQLitePassesTheReminderStoreSuite(t *testing.T) {
	db := openView(t)
	db.SetMaxOpenConns(1)
	_, err := db.Exec("PRAGMA synchronous = OFF") // the test doesn't cut the power
	require.NoError(t, err)
	remindertest.Store(t, &reminder.SQL{DB: db})
}

// A worker reads only the beginnings of large values with their reminders, and the rest when it delivers them.
func TestALargeCalendarReminderIsRetriedWholeAfterItsReplacement(t *testing.T) {
	ctx, db, sys := context.Background(), openView(t), testkit.New(t)
	db.SetMaxOpenConns(1)
	cl, err := cluster.Start(ctx, sys, cluster.Config{Listen: "a:1", Remote: remote.Config{Transport: memnet.New().Node("a:1")}})
	require.NoError(t, err)
	service, err := reminder.New(sys, reminder.Config[reminder.Delivery]{
		Name: "x", Store: &reminder.SQL{DB: db}, Workers: 1, Retry: actor.Backoff{Min: time.Millisecond},
	})
	require.NoError(t, err)
	got := make(chan reminder.Delivery, 10)
	entity, err := actor.SpawnTyped(sys, "", func() actor.Receiver[reminder.Delivery] { return renewer{service, got} })
	require.NoError(t, err)
	value := strings.Repeat("x", 60_000)
	require.NoError(t, service.Set(ctx, reminder.Reminder{Entity: "e", Name: "n", At: time.Now().AddDate(-2, 0, 0), Cron: "@yearly", Value: value}))
	require.NoError(t, service.Start(cl, func(string) actor.Ref[reminder.Delivery] { return entity }))
	first, again, next := <-got, <-got, <-got
	require.Equal(t, []any{first.ID, 1, 1, value}, []any{again.ID, again.Missed, again.Tries, again.Value})
	for next.ID == first.ID { // the confirmation came too late
		next = <-got
	}
	require.Equal(t, "next", next.Value)
}

// renewer replaces its reminder, and then fails once.
type renewer struct {
	service *reminder.Service[reminder.Delivery]
	got     chan<- reminder.Delivery
}

func (r renewer) Receive(ctx *actor.Context, d reminder.Delivery) {
	r.got <- d
	if d.Tries > 0 || d.Value == "next" {
		actor.Reply(ctx, d, reminder.Done{})
		return
	}
	err := r.service.Set(ctx, reminder.Reminder{Entity: "e", Name: d.Name, At: d.Due, Value: "next"})
	ctx.Reply(actor.Failure{Err: errors.Join(err, errors.New("not stored"))})
}
