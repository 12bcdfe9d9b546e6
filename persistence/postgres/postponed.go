package postgres

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/internal/groupcommit"
)

// postponed is a write request that is set aside because its persistence id is busy in another
// transaction or writer. The field until is the deadline for its retries.
type postponed struct {
	*request
	until time.Time
}

// lockRetry is how often a write to a locked head is retried.
const lockRetry = 20 * time.Millisecond

var errLocked = fmt.Errorf("%w: %s", persistence.ErrUnavailable, advice[lockNotAvailable])

// postpone sets the write requests in live aside, to be retried until deadline. The writer must
// have called Take on each, which prevents cancellation, and must have stored nothing for them.
// While they wait, their callers can cancel them again.
func (w *writer) postpone(live []*request, deadline time.Time) {
	for _, r := range live {
		r.Release()
		w.postponed = append(w.postponed, postponed{r, deadline})
	}
}

// postponeBlocked sets aside the requests whose persistence ids are in blocked, and returns the rest of
// batch.
func (w *writer) postponeBlocked(batch []*request, blocked map[string]bool) []*request {
	return slices.DeleteFunc(batch, func(r *request) bool {
		if blocked[r.Write.id] {
			w.postponed = append(w.postponed, postponed{r, time.Now().Add(w.cfg.timeout())})
		}
		return blocked[r.Write.id]
	})
}

// drainPostponed retries the requests that are waiting for a lock until each has completed, timed out
// or been cancelled.
func (w *writer) drainPostponed() {
	for w.retryPostponed(nil); len(w.postponed) > 0; w.retryPostponed(nil) {
		time.Sleep(lockRetry)
	}
}

// retryPostponed retries the requests that were set aside because their persistence ids were busy,
// except those whose ids are in blocked. It fails the requests whose deadline has passed.
func (w *writer) retryPostponed(blocked map[string]bool) {
	was := w.postponed
	w.postponed = nil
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
			w.postponed = append(w.postponed, p)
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
	for i, p := range w.postponed {
		if t, ok := until[p.request]; ok {
			w.postponed[i].until = t // keep the original deadline
		}
	}
}

// blocked reports whether err means that another transaction holds a lock that the write needs.
func blocked(err error) bool { return code(err) == lockNotAvailable || errors.Is(err, errLocked) }
