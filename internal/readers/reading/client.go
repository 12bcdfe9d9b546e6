package reading

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/await"
	"github.com/troupe-go/troupe/internal/base/ending"
	"github.com/troupe-go/troupe/internal/readers/states"
	"github.com/troupe-go/troupe/persistence"
)

const (
	// queryTimeout is how long a host may take to answer one read on behalf of another node.
	queryTimeout = 5 * time.Second
	// hostsTimeout is how long a client keeps trying different hosts for one query, including any
	// wait for a host to come up.
	hostsTimeout = 15 * time.Second
)

// client acts as a read-only journal and snapshot store on a node that doesn't host an entity type.
// It sends each read to a host, and keeps using the same host until that host fails.
type client struct {
	// These embedded interfaces are nil, and only complete the method sets. Their write methods are
	// never called.
	persistence.Journal
	persistence.SnapshotStore

	sys       *actor.System
	typeName  string
	hosts     func() []string
	failovers atomic.Uint32
}

func (c *client) ask(ctx context.Context, q query) (result, error) {
	q.Type = c.typeName
	cause := errors.New("no node with their role is up")
	for began := c.sys.Clock().Now(); c.sys.Clock().Now().Sub(began) < hostsTimeout; {
		hosts := c.hosts()
		for range hosts {
			failovers := c.failovers.Load()
			host := c.choose(hosts, failovers)
			r, err := c.askHost(ctx, host, q)
			if err == nil || errors.Is(err, persistence.ErrCorrupt) || errors.Is(err, persistence.ErrInvalid) {
				return r, err
			}
			cause = fmt.Errorf("%s: %w", host, err)
			// Switch hosts even if ctx has expired, for the next caller's sake.
			c.failovers.CompareAndSwap(failovers, failovers+1)
			if ctx.Err() != nil || c.sys.Stopped().IsOpen() {
				return result{}, cause
			}
		}
		if c.sys.Stopping() { // a draining node tries each host once, but doesn't delay its stop
			break
		}
		if err := await.Sleep(ctx, c.sys, retryPause); err != nil {
			return result{}, errors.Join(err, cause)
		}
	}
	return result{}, fmt.Errorf("%w: no host of the entities %q has read for this node: %v",
		persistence.ErrUnavailable, c.typeName, cause)
}

// choose returns the host to use after the given number of failovers. The UID spreads the clients.
func (c *client) choose(hosts []string, failovers uint32) string {
	return hosts[(c.sys.UID()+uint64(failovers))%uint64(len(hosts))]
}

func (c *client) askHost(ctx context.Context, host string, q query) (result, error) {
	// The host is told when an ask is cancelled, but not when it times out, and the host doesn't know
	// the caller's deadline. So the ask is cancelled however ctx ends.
	asking, cancel := await.Limit(context.Background(), c.sys, queryTimeout)
	defer cancel()
	defer ending.AfterFuncOn(ctx, c.sys.Executor(), cancel)()
	r, err := actor.AskAs[result](asking, c.sys.RefAt(host, serverPath), q)
	if err != nil && ctx.Err() != nil {
		err = c.sys.Wait(ctx, &actor.Latch{}) // converts ctx's error in the same way as other waits
	}
	return r, err
}

// HighestSeq implements [persistence.EventReader].
func (c *client) HighestSeq(ctx context.Context, id string) (uint64, error) {
	r, err := c.ask(ctx, query{Subject: highestSeq, ID: id})
	return r.Highest, err
}

// Replay implements [persistence.EventReader]. It fetches events page by page, so unlike a real
// store it may also yield events up to toSeq that are stored during the iteration.
func (c *client) Replay(ctx context.Context, id string, fromSeq, toSeq uint64) iter.Seq2[persistence.Event, error] {
	return func(yield func(persistence.Event, error) bool) {
		for q, more := (query{Subject: events, ID: id, From: fromSeq, To: toSeq}), true; more; {
			r, err := c.ask(ctx, q)
			if err != nil {
				yield(persistence.Event{}, err)
				return
			}
			for _, e := range r.Events {
				if !yield(e, nil) {
					return
				}
				q.From = e.Seq + 1
			}
			more = r.More
		}
	}
}

// LoadSnapshot implements [persistence.SnapshotStore].
func (c *client) LoadSnapshot(ctx context.Context, id string, toSeq uint64) (persistence.Snapshot, error) {
	r, err := c.ask(ctx, query{Subject: snapshot, ID: id, To: toSeq})
	return r.Snapshot, err
}

// AwaitChanges implements [changeSource].
func (c *client) AwaitChanges(ctx context.Context, after states.Position, eventsMax int) (states.Changes, error) {
	r, err := c.ask(ctx, query{Subject: changes, After: after, EventsMax: eventsMax})
	return r.Changes, err
}
