package postgres

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/internal/groupcommit"
)

// parked is a write request that is set aside because its persistence id is busy in another
// transaction or writer. It is retried up to the deadline until.
type parked struct {
	*request
	until time.Time
}

// lockRetry is how often a write to a locked head is retried.
const lockRetry = 20 * time.Millisecond

var errLocked = fmt.Errorf("%w: %s", persistence.ErrUnavailable, advice[lockNotAvailable])

// park sets the requests in live aside, to be retried until deadline. The writer must have taken
// them, and stored nothing for them. Their callers can cancel them again while they are parked.
func (w *writer) park(live []*request, deadline time.Time) {
	for _, r := range live {
		r.Release()
		w.parked = append(w.parked, parked{r, deadline})
	}
}

// parkBlocked sets aside the requests whose persistence ids are in blocked, and returns the rest of
// batch.
func (w *writer) parkBlocked(batch []*request, blocked map[string]bool) []*request {
	return slices.DeleteFunc(batch, func(r *request) bool {
		if blocked[r.Write.id] {
			w.parked = append(w.parked, parked{r, time.Now().Add(w.cfg.timeout())})
		}
		return blocked[r.Write.id]
	})
}

// drainParked retries the parked requests until each has completed, timed out or been cancelled.
func (w *writer) drainParked() {
	for w.unpark(nil); len(w.parked) > 0; w.unpark(nil) {
		time.Sleep(lockRetry)
	}
}

// unpark retries the parked requests, except those for blocked ids, and gives up those that have
// waited too long.
func (w *writer) unpark(blocked map[string]bool) {
	was := w.parked
	w.parked = nil
	now := time.Now()
	var again []*request
	until := map[*request]time.Time{}
	for _, p := range was {
		switch {
		case !p.Wanted():
			p.Take() // reports the cancellation to the callback of a Submit
		case now.After(p.until):
			if p.Take() {
				p.Answer(errLocked)
			}
		case blocked[p.Write.id]:
			w.parked = append(w.parked, p)
		default:
			again = append(again, p.request)
			until[p.request] = p.until
		}
	}
	if len(again) == 0 {
		return
	}
	for len(again) > 0 {
		n := groupcommit.Fit(again, w.cfg.batchMax(), maxBatchBytes)
		w.transact(again[:n], time.Now().Add(w.cfg.timeout()))
		again = again[n:]
	}
	for i, p := range w.parked {
		if t, ok := until[p.request]; ok {
			w.parked[i].until = t // keep the original deadline
		}
	}
}

// blocked reports whether err means that another transaction holds a lock that the write needs.
func blocked(err error) bool { return code(err) == lockNotAvailable || errors.Is(err, errLocked) }
