package troupe_test

import (
	"context"
	"log"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/projection"
	"github.com/troupe-go/troupe/persistence/reminder"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// withNode stands in for troupe.Main in the examples. It starts a node that has the role "images"
// and an in-memory store, calls use, and stops the node.
func withNode(setup func(n *troupe.Node) error, use func(ctx context.Context)) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	options := troupe.Options{
		Args:    strings.Fields("-listen 127.0.0.1:0 -http none -management none -data memory -roles images -log error"),
		Drivers: []persistence.Driver{memoryDriver{}},
	}
	up := make(chan struct{})
	node, err := troupe.Start(ctx, "example", options, func(n *troupe.Node) error {
		troupe.MustSucceed(setup(n))
		return n.OnUp(func(context.Context) error { close(up); return nil })
	})
	if err != nil {
		log.Fatal(err)
	}
	<-up
	use(ctx)
	if err := node.Stop(ctx); err != nil {
		log.Fatal(err)
	}
}

// memoryDriver opens a new, empty [memoryStore].
type memoryDriver struct{ persistence.WithoutSQL }

func (memoryDriver) Accepts(string) bool { return true }

func (memoryDriver) OpenStore(context.Context, persistence.Location) (persistence.DurableStore, error) {
	return memoryStore{persistence.NewMemory(), &projection.Memory{}, &reminder.Memory{}}, nil
}

// memoryStore keeps events, the progress of projections, and reminders in memory.
type memoryStore struct {
	*persistence.Memory
	offsets   projection.Offsets
	reminders reminder.Store
}

func (memoryStore) ID() string                            { return "example" }
func (memoryStore) Stamp(context.Context) (uint64, error) { return 0, nil }
func (memoryStore) Err() error                            { return nil }
func (memoryStore) Close() error                          { return nil }
func (s memoryStore) Offsets() projection.Offsets         { return s.offsets }
func (s memoryStore) Reminders() reminder.Store           { return s.reminders }
