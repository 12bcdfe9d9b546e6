package paging

import (
	"context"
	"fmt"

	"github.com/troupe-go/troupe/persistence"
)

// Size limits of a page. Successive pages of one replay grow, so that a long history needs few
// round trips and a short history little memory.
const (
	EventsMax  = 512  // events per page across ids, and in the first page of a replay
	HistoryMax = 8192 // events per page in the replay of one id
	BytesMax   = 4 << 20
)

// Page holds consecutive events of one persistence id, together with the id's head as it was at the
// same instant.
type Page struct {
	// Known reports whether the id has a head. If not, it never had an event.
	Known bool
	// Highest is the id's last sequence number, and DeletedTo the number up to which its events are
	// deleted.
	Highest, DeletedTo uint64
	// Events begin at the requested number, unless that event was deleted.
	Events []persistence.Event
}

// Read returns a page of the events of id with sequence numbers in [from, to]. most limits the
// number of events.
type Read func(ctx context.Context, id string, from, to uint64, most int) (Page, error)

// Replay yields the events of id from fromSeq to toSeq, as persistence.EventReader
// promises: up to the last one that was stored when the first page was read, without gaps.
// While the consumer works on a page, the next one is read.
func Replay(ctx context.Context, id string, fromSeq, toSeq uint64, read Read, yield func(persistence.Event) bool) error {
	if err := persistence.CheckID(id); err != nil {
		return err
	}
	next, last, most := max(fromSeq, 1), min(toSeq, persistence.SeqMax), EventsMax
	var ahead *reading
	defer func() { ahead.stop() }()
	for first := true; first || next <= last; first = false {
		p, err := ahead.page()
		if ahead == nil {
			p, err = read(ctx, id, next, last, most)
		}
		ahead = nil
		if err != nil {
			return err
		}
		if !p.Known {
			return nil
		}
		if first {
			last = min(last, p.Highest)
		}
		if n := len(p.Events); n > 0 && p.Events[n-1].Seq < last {
			if n == most {
				most = min(4*most, HistoryMax)
			} else {
				// The events are large. Request fewer, or the server may send far more than fit
				// into a page.
				most = 2 * n
			}
			ahead = begin(ctx, func(ctx context.Context) (Page, error) { return read(ctx, id, p.Events[n-1].Seq+1, last, most) })
		}
		// Events may have been deleted since the previous page.
		next = max(next, p.DeletedTo+1)
		for _, e := range p.Events {
			if e.Seq < next || e.Seq > last {
				continue
			}
			if e.Seq != next {
				return missing(id, next)
			}
			if !yield(e) {
				return nil
			}
			next++
			if err := ctx.Err(); err != nil {
				return err
			}
		}
		if len(p.Events) == 0 && next <= last {
			return missing(id, next)
		}
	}
	return nil
}

// reading is a page that is being read ahead on a goroutine. A nil *reading means that no read is
// in progress.
type reading struct {
	cancel context.CancelFunc
	done   chan struct{}
	result Page
	err    error
}

func begin(ctx context.Context, read func(ctx context.Context) (Page, error)) *reading {
	ctx, cancel := context.WithCancel(ctx)
	r := &reading{cancel: cancel, done: make(chan struct{})}
	go func() {
		defer close(r.done)
		r.result, r.err = read(ctx)
	}()
	return r
}

func (r *reading) page() (Page, error) {
	if r == nil {
		return Page{}, nil
	}
	<-r.done
	r.cancel()
	return r.result, r.err
}

// stop cancels the read, and waits for its goroutine to exit.
func (r *reading) stop() {
	if r != nil {
		r.cancel()
		<-r.done
	}
}

func missing(id string, seq uint64) error {
	return fmt.Errorf("%w: event %d of %q is missing; restore the journal from a backup", persistence.ErrCorrupt, seq, id)
}
