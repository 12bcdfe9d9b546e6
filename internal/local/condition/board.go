package condition

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
)

// Kind is a class of faults. The doctor has one rule for each kind.
type Kind int

// The kinds of faults.
const (
	LeaseStoreDown    Kind = iota // by the name of the lease
	DataStoreDown                 // by the name of the distributed data
	SingletonMissing              // by the name of the singleton
	ReminderStoreDown             // by the name of the reminders
	RouterEmpty                   // by the name of the cluster router
	DeliveryStalled               // by the path of the producer
	FeedSourceDown                // by the name of the feed
	FeedStopped                   // by the name of the feed
	FeedLagging                   // by the name of the feed
	ComponentAbsent               // by the kind and name of the component
	WorkersFailing                // by the name of the workers
	EntitiesNeverIdle             // by the type of the entities
	RemindersFailing              // by the name of the reminders
	kinds
)

// Fault is the current fault of a component.
type Fault struct {
	Name, Reason string
	expires      time.Time // zero: never
}

// maxFaults limits the faults of one kind. Further faults aren't recorded.
const maxFaults = 1000

// Board has the current faults of a system. It is safe for concurrent use.
type Board struct {
	clock actor.Clock

	mu     sync.Mutex
	faults [kinds]map[string]Fault
}

// Of returns the board of a system.
func Of(sys *actor.System) *Board {
	b, err := actor.Extension(sys, func(*actor.System) (*Board, error) { return &Board{clock: sys.Clock()}, nil })
	if err != nil { // another goroutine is stalled in the function above
		return &Board{clock: sys.Clock()}
	}
	return b
}

// Set records the fault of a component until the next call. A nil error clears the fault.
func (b *Board) Set(kind Kind, name string, err error) { b.SetUntil(kind, name, err, time.Time{}) }

// SetUntil is [Board.Set] for an operation that may never be repeated: the fault also expires.
func (b *Board) SetUntil(kind Kind, name string, err error, expires time.Time) {
	var reason string
	if err != nil {
		reason = fmt.Sprint(err) // fmt survives an Error method that panics
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	delete(b.faults[kind], name)
	if err == nil {
		return
	}
	if b.faults[kind] == nil {
		b.faults[kind] = map[string]Fault{}
	}
	if len(b.faults[kind]) >= maxFaults {
		b.expire(kind)
	}
	if len(b.faults[kind]) < maxFaults {
		b.faults[kind][name] = Fault{name, reason, expires}
	}
}

// Faults returns the current faults of a kind, sorted by name.
func (b *Board) Faults(kind Kind) []Fault {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.expire(kind)
	return slices.SortedFunc(maps.Values(b.faults[kind]), func(x, y Fault) int { return strings.Compare(x.Name, y.Name) })
}

// expire removes the faults that have expired. The caller holds mu.
func (b *Board) expire(kind Kind) {
	now := b.clock.Now()
	maps.DeleteFunc(b.faults[kind], func(_ string, f Fault) bool { return !f.expires.IsZero() && !now.Before(f.expires) })
}

// Refusal is the event that a store has refused a write because the data has a newer owner. Package
// troupe then checks whether another cluster has replaced this node.
type Refusal struct {
	Err error
	// Newest is the epoch of the owner; zero if the store doesn't report that epoch.
	Newest actor.Epoch
}
