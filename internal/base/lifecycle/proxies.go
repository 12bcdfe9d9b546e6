package lifecycle

import (
	"sync"
	"time"
)

// Proxies is the extension of a system that knows the actors which pass messages on for others. An
// ask to such an actor that times out gets the cause from the actor's reporter, as from the methods
// DelayCause and NextHop of a handler. It is safe for concurrent use.
type Proxies struct{ reporters sync.Map }

// NewProxies makes the extension. S is *actor.System.
func NewProxies[S any](S) (*Proxies, error) { return &Proxies{}, nil }

// Add sets the reporter for the actor.PID of an actor that lives as long as its system.
func (p *Proxies) Add(pid, reporter any) { p.reporters.Store(pid, reporter) }

// Reporter returns the reporter for an actor.PID, or nil.
func (p *Proxies) Reporter(pid any) any {
	reporter, _ := p.reporters.Load(pid)
	return reporter
}

// RoomKey is the key under which an actor.Context has a [Room] as a value, if its mailbox has
// actor.BlockSender.
type RoomKey struct{}

// Room lets a proxy that delivers under a lock wait for a full mailbox without that lock. It is safe
// for concurrent use.
type Room interface {
	// IsFull reports whether a sender would have to wait.
	IsFull() bool
	// Admit lifts the bound of the mailbox, or restores it. It is for messages that a proxy has accepted
	// before the actor started, and whose senders can't wait any more.
	Admit(all bool)
	// Await waits until a message has left the mailbox, for a sender that has waited since the given
	// time. It returns false if the sender had used up its time already.
	Await(since time.Time) bool
}
