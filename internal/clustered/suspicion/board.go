package suspicion

import (
	"slices"
	"sync"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/load/overload"
)

// Set lists the suspected nodes. Subscribers receive it as a message. A published Set must not be
// modified.
type Set []membership.Node

// Has reports whether a node is suspected.
func (s Set) Has(n membership.Node) bool { return slices.Contains(s, n) }

// HasNodeOf reports whether an actor is on a suspected node.
func (s Set) HasNodeOf(pid actor.PID) bool {
	if len(s) == 0 {
		return false
	}
	at := pid.Location()
	return s.Has(membership.Node{Addr: at.Addr, UID: at.UID})
}

// Board holds the set of nodes that this node suspects, and notifies subscribers of changes. It is
// safe for concurrent use.
type Board struct {
	mu          sync.Mutex // also held while notifying, to keep notifications in order
	current     Set
	subscribers []actor.PID
}

// Of returns the [Board] of sys, and creates it on first use.
func Of(sys *actor.System) *Board {
	b, err := actor.Extension(sys, func(*actor.System) (*Board, error) { return &Board{}, nil })
	if err != nil { // timed out while another goroutine was creating the extension
		return &Board{}
	}
	return b
}

// Current returns the nodes that are currently suspected.
func (b *Board) Current() Set {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.current
}

// Subscribe sends the current [Set] and every later one to the local actor who, until that actor
// stops. Subscribing again, for example after a restart, doesn't create a second subscription.
func (b *Board) Subscribe(who actor.PID) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.subscribers = slices.DeleteFunc(b.subscribers, func(p actor.PID) bool { return p == who || hasStopped(p) })
	b.subscribers = append(b.subscribers, who)
	b.notify(who)
}

// Publish replaces the set of suspected nodes with s, and notifies the subscribers if it has
// changed.
func (b *Board) Publish(s Set) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if slices.Equal(s, b.current) {
		return
	}
	b.current = s
	b.subscribers = slices.DeleteFunc(b.subscribers, hasStopped)
	for _, who := range b.subscribers {
		b.notify(who)
	}
}

func (b *Board) notify(who actor.PID) {
	_ = who.Offer(overload.Notice{Msg: b.current, Key: b}, nil) // a drop becomes a dead letter
}

func hasStopped(who actor.PID) bool {
	_, _, runs := who.Pending()
	return !runs
}
