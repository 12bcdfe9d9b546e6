package remember_test

import (
	"context"
	"fmt"
	"testing"

	"go.uber.org/goleak"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/sharding/remember"
	"github.com/troupe-go/troupe/sharding/remember/remembertest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func TestAStoreOverAnInMemoryJournalPassesTheConformanceTests(t *testing.T) {
	journals := map[string]*persistence.Memory{}
	remembertest.Test(t, func(_ *testing.T, name string) sharding.EntityStore {
		if journals[name] == nil {
			journals[name] = persistence.NewMemory()
		}
		return remember.New(journals[name])
	})
}

// single is a journal that accepts only one event per append.
type single struct{ persistence.Journal }

func (single) CheckAppendLimits(_ string, events []persistence.Event) error {
	if len(events) > 1 {
		return persistence.ErrInvalid
	}
	return nil
}

func (j single) Append(ctx context.Context, id string, epoch actor.Epoch, events []persistence.Event) error {
	if err := j.CheckAppendLimits(id, events); err != nil {
		return err
	}
	return j.Journal.Append(ctx, id, epoch, events)
}

func TestOverAJournalWithLimitsOfItsOwn(t *testing.T) {
	journals := map[string]persistence.Journal{}
	remembertest.Test(t, func(_ *testing.T, name string) sharding.EntityStore {
		if journals[name] == nil {
			journals[name] = single{persistence.NewMemory()}
		}
		return remember.New(journals[name])
	})
}

func Example() {
	store := remember.New(persistence.NewMemory()) // or one of persistence/sqlite
	shard, epoch := sharding.ShardID{Sharding: "sensor", Shard: 7}, actor.Epoch{Cluster: 1, Node: 1, Count: 1}
	fmt.Println(store.Update(context.Background(), shard, epoch, []string{"kitchen", "hall"}, nil))
	fmt.Println(store.Open(context.Background(), shard, epoch))
	// Output:
	// <nil>
	// [hall kitchen] <nil>
}
