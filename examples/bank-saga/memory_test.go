package main

import (
	"flag"
	"fmt"
	"log/slog"
	"runtime"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/examples/internal/database"
	"github.com/troupe-go/troupe/internal/testing/pgtest"
	"github.com/troupe-go/troupe/persistence/reminder"
	"github.com/troupe-go/troupe/saga"
)

var sleepers = flag.Int("sleepers", 0, "how many sleeping sagas to measure the memory of")

func liveMemory() int64 {
	runtime.GC()
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc + m.StackInuse)
}

func TestSleepingSagasTakeNoMemory(t *testing.T) {
	if *sleepers == 0 {
		t.Skip("needs -sleepers")
	}
	ctx, quiet := t.Context(), slog.New(slog.DiscardHandler)
	db, err := database.Open(ctx, pgtest.Database(t))
	require.NoError(t, err)
	defer func() { require.NoError(t, db.Close()) }()
	db.Tables.SetMaxIdleConns(20)
	sys, err := actor.NewSystem("bank", actor.Config{Logger: quiet})
	require.NoError(t, err)
	defer func() { require.NoError(t, sys.Stop(ctx)) }()
	cl, err := cluster.Start(ctx, sys, cluster.Config{Listen: "127.0.0.1:0"})
	require.NoError(t, err)
	sagas, err := saga.Start(cl, saga.Config[Transfer]{
		Name: "scheduled", Journal: db.Journal, Reminders: &reminder.SQL{DB: db.Tables},
		Steps: []saga.Step[Transfer]{saga.Sleep[Transfer]("week", 7*24*time.Hour)},
	})
	require.NoError(t, err)

	const clients = 200
	before := liveMemory()
	var all sync.WaitGroup
	for client := range clients {
		all.Go(func() {
			for i := client; i < *sleepers; i += clients {
				if err := sagas.Begin(ctx, fmt.Sprint(i), Transfer{Amount: i}); err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	all.Wait()
	require.Eventually(t, func() bool { return sagas.Stats().InMemory == 0 }, 20*time.Minute, time.Second)
	time.Sleep(5 * time.Second) // sharding records that they have stopped
	page, err := sagas.List(ctx, saga.Query{Status: saga.Waiting, Limit: 1})
	require.NoError(t, err)
	require.Len(t, page.Sagas, 1)
	grown := liveMemory() - before
	t.Logf("%d sleeping sagas: %.1f MB", *sleepers, float64(grown)/1e6)
	require.Less(t, grown, int64(20e6))
}
