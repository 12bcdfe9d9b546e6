package retention

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/ending"
)

const (
	// patience is how long a reader may take to catch up, and the pause before it is asked again.
	patience = time.Second
	// reportAfter is how long deletions wait before that is reported.
	reportAfter = 10 * time.Second
	// postponedMax limits the postponed deletions of a node.
	postponedMax = 100_000
)

// Reader must see the events of some persistence ids before they are deleted.
type Reader struct {
	Name  string
	Reads func(id string) bool
	// Await returns nil when the reader has handled the events of id up to seq.
	Await func(ctx context.Context, id string, seq uint64) error
}

// Deletion removes the events of a persistence id up to a sequence number.
type Deletion struct {
	ID string
	To uint64
	// Erases tells the erasure of an entity from the retention of its recent events.
	Erases bool
	// Run carries out a postponed deletion. It is repeated until it returns nil.
	Run func() error
}

type key struct {
	id     string
	erases bool
}

// Gate has the readers and the postponed deletions of a system. It is safe for concurrent use.
type Gate struct {
	sys  *actor.System
	life *ending.Context // ends with the system

	mu        sync.Mutex
	readers   []Reader
	postponed map[key]*Deletion
	order     []key     // of postponed; a goroutine runs while there are any
	cause     error     // why the last deletion had to wait; nil once one has succeeded
	since     time.Time // of cause
}

// Of returns the gate of a system.
func Of(sys *actor.System) (*Gate, error) {
	return actor.Extension(sys, func(*actor.System) (*Gate, error) {
		g := &Gate{sys: sys, life: ending.New()}
		sys.Stopped().Notify(func() { g.life.End(actor.ErrStopped) })
		return g, nil
	})
}

// Add makes later deletions wait for a reader.
func (g *Gate) Add(r Reader) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.readers = append(slices.Clip(g.readers), r)
}

// Admit reports whether the caller may delete now, after waiting for the readers for at most limit. Otherwise the gate runs
// the deletion later. Admit returns an error for an erasure that it can neither admit nor postpone.
func (g *Gate) Admit(d Deletion, limit time.Duration) (bool, error) {
	g.mu.Lock()
	readers, cause := g.readers, g.cause
	g.mu.Unlock()
	if !slices.ContainsFunc(readers, func(r Reader) bool { return r.Reads(d.ID) }) {
		return true, nil
	}
	if cause == nil { // during an outage, no actor waits
		if cause = g.await(d, min(limit, patience)); cause == nil {
			return true, nil
		}
	}
	if !g.postpone(d, cause) && d.Erases { // the next snapshot repeats a retention
		return false, fmt.Errorf("%d deletions already wait, because %w", postponedMax, cause)
	}
	return false, nil
}

// await returns why a reader hasn't handled the events of a deletion in time.
func (g *Gate) await(d Deletion, limit time.Duration) error {
	g.mu.Lock()
	readers := g.readers
	g.mu.Unlock()
	ctx := ending.New()
	defer g.sys.Clock().AfterFunc(limit, func() { ctx.End(actor.ErrTimeout) }).Stop()
	defer ctx.End(context.Canceled)
	for _, r := range readers {
		if !r.Reads(d.ID) {
			continue
		}
		if err := r.Await(ctx, d.ID, d.To); err != nil {
			return fmt.Errorf("%s hasn't handled event %d of %q: %w", r.Name, d.To, d.ID, err)
		}
	}
	return nil
}

// postpone queues a deletion, and reports whether there was room.
func (g *Gate) postpone(d Deletion, cause error) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	k := key{d.ID, d.Erases}
	if _, known := g.postponed[k]; !known {
		if len(g.order) == postponedMax {
			return false
		}
		if g.order = append(g.order, k); len(g.order) == 1 {
			g.postponed = map[key]*Deletion{}
			g.sys.Executor().Go(g.work)
		}
	}
	g.postponed[k] = &d
	g.blame(cause)
	return true
}

// blame records why deletions wait. The caller holds the lock.
func (g *Gate) blame(cause error) {
	if g.cause == nil {
		g.since = g.sys.Clock().Now()
	}
	g.cause = cause
}

// work runs the postponed deletions in turn, until none is left or the system has stopped.
func (g *Gate) work() {
	for g.life.Err() == nil {
		g.mu.Lock()
		d := g.postponed[g.order[0]]
		g.mu.Unlock()
		err := g.await(*d, patience)
		if err == nil {
			err = d.Run()
		}
		if !g.settle(d, err) {
			return
		}
		if err != nil {
			var over actor.Latch
			timer := g.sys.Clock().AfterFunc(patience, func() { over.Open() })
			_ = g.sys.Wait(g.life, &over) // the loop looks at life
			timer.Stop()
		}
	}
}

// settle removes the first deletion if it is done, or else moves it to the end. It reports whether any are left.
func (g *Gate) settle(d *Deletion, err error) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	k := g.order[0]
	if g.order = g.order[1:]; err == nil && g.postponed[k] == d {
		delete(g.postponed, k)
	} else {
		g.order = append(g.order, k)
	}
	if g.blame(err); len(g.order) == 0 {
		g.order, g.postponed = nil, nil
	}
	return len(g.order) > 0
}

// IsErasing reports whether the erasure of a persistence id is postponed.
func (g *Gate) IsErasing(id string) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	_, postponed := g.postponed[key{id, true}]
	return postponed
}

// Err says why deletions have been waiting for some time, or returns nil.
func (g *Gate) Err() error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.cause == nil || g.sys.Clock().Now().Sub(g.since) < reportAfter {
		return nil
	}
	return fmt.Errorf("%d deletions of events wait, because %w", len(g.order), g.cause)
}
