package component

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
)

// FaultKind is a class of faults. The doctor has one rule for each kind.
type FaultKind int

// The kinds of faults. Each comment states the name under which such a fault is recorded.
const (
	LeaseStoreDown    FaultKind = iota // a lease's store is failing; keyed by lease name
	DataStoreDown                      // the store of distributed data is failing; keyed by its name
	SingletonMissing                   // a singleton isn't running; keyed by its name
	ReminderStoreDown                  // a reminder store is failing; keyed by the name of its reminder service
	RouterEmpty                        // a cluster router has no routees; keyed by its name
	DeliveryStalled                    // reliable delivery is stuck; keyed by the producer's path
	FeedSourceDown                     // a feed can't read its source; keyed by feed name
	FeedStopped                        // a feed has stopped; keyed by feed name
	FeedLagging                        // a feed is falling behind; keyed by feed name
	Absent                             // a component is missing; keyed by its kind and name
	WorkersFailing                     // no worker of a pool can start; keyed by the workers' name
	EntitiesNeverIdle                  // entities have no idle moment; keyed by entity type
	RemindersFailing                   // reminders keep failing; keyed by the name of their service
	LongHistory                        // an entity has a long history and no snapshots; keyed by its persistence id
	LossySnapshot                      // an entity's snapshot wouldn't restore its state; keyed by its persistence id
	kinds
)

// Fault is the current fault of a component.
type Fault struct {
	Name, Reason string
	expires      time.Time // time at which the fault is forgotten; zero means never
}

// maxFaults limits the faults of one kind. Further faults aren't recorded.
const maxFaults = 1000

// FaultBoard records the current faults of a system's components. It is safe for concurrent use.
type FaultBoard struct {
	clock actor.Clock

	mu     sync.Mutex
	faults [kinds]map[string]Fault
}

// FaultsOf returns the board of a system.
func FaultsOf(sys *actor.System) *FaultBoard {
	b, err := actor.Extension(sys, func(*actor.System) (*FaultBoard, error) { return &FaultBoard{clock: sys.Clock()}, nil })
	if err != nil { // timed out while another goroutine was creating the extension
		return &FaultBoard{clock: sys.Clock()}
	}
	return b
}

// Set records err as the current fault of the named component, replacing any earlier fault of that
// kind. A nil err clears the fault.
func (b *FaultBoard) Set(kind FaultKind, name string, err error) {
	b.SetUntil(kind, name, err, time.Time{})
}

// SetUntil is like [FaultBoard.Set], but the fault is cleared automatically at expires. Use it for
// an operation that may never be repeated, so that no later success would clear the fault.
func (b *FaultBoard) SetUntil(kind FaultKind, name string, err error, expires time.Time) {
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
func (b *FaultBoard) Faults(kind FaultKind) []Fault {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.expire(kind)
	return slices.SortedFunc(maps.Values(b.faults[kind]), func(x, y Fault) int { return strings.Compare(x.Name, y.Name) })
}

// expire removes the faults that have expired. The caller holds mu.
func (b *FaultBoard) expire(kind FaultKind) {
	now := b.clock.Now()
	maps.DeleteFunc(b.faults[kind], func(_ string, f Fault) bool { return !f.expires.IsZero() && !now.Before(f.expires) })
}

// ConnectionRefused is the event that is published when remoting refuses a dialer during the
// handshake, once for each dialer and reason. A node that waits for an invitation reports it as the
// likely cause. Both texts are printable, but Peer is only what the dialer claims.
type ConnectionRefused struct{ Peer, Why string }

// Refusal is the event that is published when a store refuses a write because the data has a newer
// owner. Package troupe then checks whether another cluster has replaced this node.
type Refusal struct {
	Err error
	// Newest is the epoch of the data's current owner, or zero if the store doesn't report it.
	Newest actor.Epoch
}
