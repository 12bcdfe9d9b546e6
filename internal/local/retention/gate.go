package retention

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/base/ending"
	"github.com/troupe-go/troupe/internal/local/await"
)

const (
	// patience is how long a reader may take to catch up, and the pause before it is asked again.
	patience = time.Second
	// reportAfter is how long deletions wait before that is reported.
	reportAfter = 10 * time.Second
	// maxPostponed limits the deletions that wait for one reader.
	maxPostponed = 100_000
)

// Reader must see the events of some persistence ids before they are deleted.
type Reader struct {
	Name  string
	Reads func(id string) bool
	// OnlyMessages says that the reader needs nothing but durable messages.
	OnlyMessages bool
	// Await returns nil when the reader has handled the events of id up to seq.
	Await func(ctx context.Context, id string, seq uint64) error
}

// Deletion removes the events of a persistence id up to a sequence number.
type Deletion struct {
	ID string
	To uint64
	// Erases tells the erasure of an entity from the retention of its recent events.
	Erases bool
	// HasSent says that the id may have durable messages among the events.
	HasSent bool
	// Run carries out a postponed deletion. It is repeated until it returns nil.
	Run func() error
}

// Ledger keeps the postponed erasures of one kind of entities beyond the life of their node.
type Ledger interface {
	// Record stores that the events of id are to be erased up to a sequence number.
	Record(ctx context.Context, id string, to uint64) error
	// Owed returns the sequence number of an erasure that is known to be incomplete, or 0. It doesn't block.
	Owed(id string) uint64
}

type key struct {
	id     string
	erases bool
}

// queue has the postponed deletions that wait for one reader. The gate's lock guards the fields after Reader.
type queue struct {
	Reader
	order []key     // a goroutine runs while there are any
	cause error     // why the last deletion had to wait; nil once one has passed, and so also while order is empty
	since time.Time // of cause
}

// Gate has the readers and the postponed deletions of a system. It is safe for concurrent use.
type Gate struct {
	sys  *actor.System
	life *ending.Context // ends with the system

	mu        sync.Mutex
	queues    []*queue
	ledgers   map[string]Ledger // by the part of the persistence id before the first slash
	postponed map[key]*Deletion // each is in exactly one queue
}

// Of returns the gate of a system.
func Of(sys *actor.System) (*Gate, error) {
	return actor.Extension(sys, func(*actor.System) (*Gate, error) {
		g := &Gate{sys: sys, life: ending.New(), ledgers: map[string]Ledger{}}
		sys.Stopped().Notify(func() { g.life.End(actor.ErrStopped) })
		return g, nil
	})
}

// Add makes later deletions wait for a reader.
func (g *Gate) Add(r Reader) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.queues = append(slices.Clip(g.queues), &queue{Reader: r})
}

// HasReaders reports whether any deletion of this system may have to wait.
func (g *Gate) HasReaders() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return len(g.queues) > 0
}

// queuesOf returns the queues of the readers that a deletion waits for.
func (g *Gate) queuesOf(d *Deletion) (found []*queue) {
	g.mu.Lock()
	all := g.queues
	g.mu.Unlock()
	for _, q := range all {
		if q.Reads(d.ID) && (d.HasSent || !q.OnlyMessages) {
			found = append(found, q)
		}
	}
	return found
}

// AddLedger records the postponed erasures of the persistence ids that begin with kind and a slash.
func (g *Gate) AddLedger(kind string, l Ledger) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.ledgers[kind] = l
}

func (g *Gate) ledgerOf(id string) Ledger {
	kind, _, _ := strings.Cut(id, "/")
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.ledgers[kind]
}

// Owed returns the result of [Ledger.Owed], or 0 for an id without a ledger.
func (g *Gate) Owed(id string) uint64 {
	if l := g.ledgerOf(id); l != nil {
		return l.Owed(id)
	}
	return 0
}

// Admit reports whether the caller may delete now, after waiting for the readers for at most limit. Otherwise the gate runs
// the deletion later. Admit returns an error for an erasure that it can neither admit nor postpone.
func (g *Gate) Admit(ctx context.Context, d Deletion, limit time.Duration) (bool, error) {
	behind, cause := g.awaitUnlessStuck(g.queuesOf(&d), d, min(limit, patience))
	if behind == nil {
		return true, nil
	}
	if l := g.ledgerOf(d.ID); l != nil && d.Erases && g.ErasingTo(d.ID) < d.To {
		if err := l.Record(ctx, d.ID, d.To); err != nil {
			return false, err
		}
	}
	if !g.postpone(behind, d, cause) && d.Erases { // the next snapshot repeats a retention
		return false, fmt.Errorf("%d deletions already wait, because %w", maxPostponed, cause)
	}
	return false, nil
}

// awaitUnlessStuck is await, but doesn't wait during the outage of a reader.
func (g *Gate) awaitUnlessStuck(queues []*queue, d Deletion, limit time.Duration) (*queue, error) {
	for _, q := range queues {
		g.mu.Lock()
		cause := q.cause
		g.mu.Unlock()
		if cause != nil {
			return q, cause
		}
	}
	return g.await(queues, d, limit)
}

// await returns the queue of the first reader that hasn't handled the events of a deletion in time, and the cause.
func (g *Gate) await(queues []*queue, d Deletion, limit time.Duration) (*queue, error) {
	if len(queues) == 0 {
		return nil, nil
	}
	ctx := ending.New()
	defer g.sys.Clock().AfterFunc(limit, func() { ctx.End(actor.ErrTimeout) }).Stop()
	defer ctx.End(context.Canceled)
	for _, q := range queues {
		if err := q.Await(ctx, d.ID, d.To); err != nil {
			return q, fmt.Errorf("%s hasn't handled event %d of %q: %w", q.Name, d.To, d.ID, err)
		}
	}
	return nil, nil
}

// postpone queues a deletion, or replaces the waiting deletion with its key. It reports whether there was room.
func (g *Gate) postpone(q *queue, d Deletion, cause error) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	k := key{d.ID, d.Erases}
	switch waiting := g.postponed[k]; {
	case waiting == nil && !g.enqueue(q, k, cause):
		return false
	case waiting != nil && d.Erases && waiting.To > d.To:
		return true
	}
	if g.postponed == nil {
		g.postponed = map[key]*Deletion{}
	}
	g.postponed[k] = &d
	return true
}

// enqueue appends a key to a queue, and reports whether there was room. The caller holds the lock.
func (g *Gate) enqueue(q *queue, k key, cause error) bool {
	if len(q.order) == maxPostponed {
		return false
	}
	q.order = append(q.order, k)
	if len(q.order) == 1 {
		g.sys.Executor().Go(func() { g.work(q) })
	}
	g.blame(q, cause)
	return true
}

// blame records why the deletions of a queue wait. The caller holds the lock.
func (g *Gate) blame(q *queue, cause error) {
	if q.cause == nil {
		q.since = g.sys.Clock().Now()
	}
	q.cause = cause
}

// work runs the deletions of a queue in turn, until none is left or the system has stopped.
func (g *Gate) work(q *queue) {
	for g.life.Err() == nil {
		g.mu.Lock()
		d := g.postponed[q.order[0]]
		g.mu.Unlock()
		behind, err := g.await([]*queue{q}, *d, patience)
		if err == nil {
			others := slices.DeleteFunc(g.queuesOf(d), func(other *queue) bool { return other == q })
			behind, err = g.awaitUnlessStuck(others, *d, patience)
		}
		if err == nil {
			behind, err = q, d.Run()
		}
		left, stuck := g.settle(q, d, behind, err)
		if !left {
			return
		}
		if stuck {
			_ = await.Sleep(g.life, g.sys, patience) // the loop looks at life
		}
	}
}

// settle removes the first deletion of q if it is done, or else moves it to the end of the queue behind. It reports whether q
// has deletions left, and whether q has to pause.
func (g *Gate) settle(q *queue, d *Deletion, behind *queue, err error) (left, stuck bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	k := q.order[0]
	q.order = q.order[1:]
	switch {
	case err == nil && g.postponed[k] == d:
		delete(g.postponed, k)
	case behind != q && g.enqueue(behind, k, err):
		err = nil
	default:
		q.order = append(q.order, k)
	}
	g.blame(q, err)
	if len(q.order) == 0 {
		q.order = nil
	}
	if len(g.postponed) == 0 {
		g.postponed = nil
	}
	return len(q.order) > 0, err != nil
}

// ErasingTo returns the last event of the postponed erasure of a persistence id, or 0 if there is none.
func (g *Gate) ErasingTo(id string) uint64 {
	g.mu.Lock()
	defer g.mu.Unlock()
	if d := g.postponed[key{id, true}]; d != nil {
		return d.To
	}
	return 0
}

// Err says why deletions have been waiting for some time, or returns nil.
func (g *Gate) Err() error {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, q := range g.queues {
		if q.cause != nil && g.sys.Clock().Now().Sub(q.since) >= reportAfter {
			return fmt.Errorf("%d deletions of events wait, because %w", len(g.postponed), q.cause)
		}
	}
	return nil
}
