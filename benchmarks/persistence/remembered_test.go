package main

import (
	"context"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/testkit"
)

// purchase is a command with a key. Its reply is the number of purchases.
type purchase struct {
	actor.Returns[int]
	Key string
}

func (p purchase) CommandID() persistence.CommandID { return persistence.CommandID{Key: p.Key} }

type purchases struct{ persistence.Effects[int, int] }

func (b purchases) Decide(count int, p purchase) persistence.Effect[int, int] {
	return persistence.Reply(b.Persist(1), p, count+1)
}

func (purchases) Evolve(count, more int) int { return count + more }

// forgetful is a store that accepts all writes, and keeps only the size of the last snapshot.
type forgetful struct {
	nowhere
	persistence.SnapshotStore
	snapshotSize chan int
}

func (forgetful) Append(context.Context, string, actor.Epoch, []persistence.Event) error { return nil }

func (f forgetful) SaveSnapshot(_ context.Context, s persistence.Snapshot) error {
	f.snapshotSize <- len(s.Payload)
	return nil
}

// BenchmarkRemembered reports the memory and the bytes of a snapshot that each remembered command takes. Each
// of b.N entities remembers 100 keys of the length of a UUID, with a small reply.
func BenchmarkRemembered(b *testing.B) {
	const keys = 100
	sys := testkit.New(b)
	store := forgetful{SnapshotStore: persistence.NewMemory(), snapshotSize: make(chan int, 1)}
	entities := make([]actor.Ref[purchase], b.N)
	for i := range entities {
		// Each command stores two records, so the only snapshot is due at the last one.
		cfg := persistence.Config[int]{ID: fmt.Sprint("buyer/", i), Journal: store, Snapshots: store, SnapshotEvery: 2 * keys}
		entities[i] = testkit.Must(actor.SpawnTyped(sys, "", func() actor.Receiver[purchase] { return persistence.New(purchases{}, cfg) }))
		_, err := actor.Ask(b.Context(), entities[i], purchase{})
		require.NoError(b, err)
	}
	before, snapshotBytes := heapAndStacks(), 0
	for _, entity := range entities {
		for key := range keys {
			_, err := actor.Ask(b.Context(), entity, purchase{Key: fmt.Sprintf("%036d", key)})
			require.NoError(b, err)
		}
		snapshotBytes += <-store.snapshotSize
	}
	b.ReportMetric((heapAndStacks()-before)/float64(b.N*keys), "B/id")
	b.ReportMetric(float64(snapshotBytes)/float64(b.N*keys), "snapshot-B/id")
}
