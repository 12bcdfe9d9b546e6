package nodes

import (
	"context"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/benchmarks/internal/system"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/reminder"
	"github.com/troupe-go/troupe/testkit/memnet"
)

// CommitTime is how long each append to the store of [StartVirtual] takes.
const CommitTime = 3 * time.Millisecond

// StartVirtual starts one node inside a testing/synctest bubble, and waits until it is Up. Its store is
// in memory, and commits any number of appends at once. Computing takes no virtual time, so a rate
// that is measured on this node is the bound that the commits set.
func StartVirtual(t *testing.T, setup func(*troupe.Node) error) {
	const addr = "node:1"
	sys, err := system.New(actor.Config{}, zerolog.ErrorLevel)
	check(t, err)
	t.Cleanup(func() {
		check(t, sys.Stop(context.Background()))
		time.Sleep(CommitTime) // the bubble must outlive the appends that the stop has abandoned
	})
	cfg := cluster.Config{Listen: addr, Advertise: addr, JoinLater: true}
	cfg.Remote.Transport = memnet.New().Node(addr)
	cl, err := cluster.Open(sys, cfg)
	check(t, err)
	_, err = troupe.Attach(cl, troupe.Backend{Store: slowStore{persistence.NewMemory()}, Reminders: &reminder.Memory{}}, troupe.Settings{}, setup)
	check(t, err)
	check(t, cl.JoinSeeds(addr))
	check(t, sys.Wait(t.Context(), cl.Up()))
}

type slowStore struct{ *persistence.Memory }

func (s slowStore) Append(ctx context.Context, id string, epoch actor.Epoch, events []persistence.Event) error {
	time.Sleep(CommitTime)
	return s.Memory.Append(ctx, id, epoch, events)
}
