package postgres

import (
	"context"
	"fmt"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
)

// resolve finishes requests whose transaction has failed. If doubt is true, they may be
// stored, so resolve looks for each before it writes it again. If not, the cause was one of
// the requests or another transaction: each request is retried alone and gets its own
// result.
func (w *writer) resolve(live []*request, doubt bool, err error, deadline time.Time) {
	if !doubt && len(live) > 1 {
		w.resolveEach(live, false, err, deadline)
		return
	}
	if !doubt && blocked(err) {
		w.park(live, deadline)
		return
	}
	ctx, cancel := context.WithDeadline(context.Background(), deadline)
	defer cancel()
	pause := func(n int) time.Duration { return actor.Backoff{Min: lockRetry, Max: time.Second}.Delay(n, nil) }
	for n := 0; time.Now().Add(pause(n)).Before(deadline); n++ {
		var sent bool
		live, sent, err = w.retry(ctx, live, doubt)
		if len(live) == 0 {
			return
		}
		switch {
		case !doubt && blocked(err):
			w.park(live, deadline)
			return
		case sent && unanswered(err):
			doubt = true
		case sent && len(live) > 1:
			w.resolveEach(live, doubt, err, deadline)
			return
		case !doubt && !isTransient(err):
			w.answerTaken(live, explain(mapDeadline(err)))
			return
		}
		time.Sleep(pause(n))
	}
	if doubt {
		err = fmt.Errorf("%w: the server hasn't confirmed the commit, nor any since: %w", persistence.ErrInDoubt, mapDeadline(err))
	}
	w.answerTaken(live, explain(mapDeadline(err)))
}

func (w *writer) resolveEach(live []*request, doubt bool, err error, deadline time.Time) {
	for _, r := range live {
		w.resolve([]*request{r}, doubt, err, deadline)
	}
}

// retry retries requests, and returns those that remain and the reason. sent reports
// whether the transaction had been sent when it failed.
func (w *writer) retry(ctx context.Context, live []*request, doubt bool) (left []*request, sent bool, err error) {
	tx, release, err := w.begin(ctx, live)
	if refused(err) {
		if doubt {
			err = fmt.Errorf("%w: %v", persistence.ErrInDoubt, err)
		}
		w.answerTaken(live, err)
		return nil, false, nil
	}
	if err != nil {
		return live, false, err
	}
	defer release()
	for _, r := range live {
		if tx.heads[r.Write.id].locked { // perhaps by our own transaction, which the server hasn't ended yet
			tx.rollback()
			return live, false, errLocked
		}
	}
	var stored, missing []*request
	for _, r := range live {
		found := false
		if doubt {
			if found, err = tx.stored(ctx, r.Write); err != nil {
				tx.rollback()
				return live, false, err
			}
		}
		if found {
			stored = append(stored, r)
		} else {
			missing = append(missing, r)
		}
	}
	if err := w.applyAndCommit(ctx, tx, missing); err != nil {
		return live, true, err
	}
	// Only now: before this commit, the events were visible but perhaps not on the standbys.
	for _, r := range stored {
		r.Answer(nil)
	}
	if len(stored) > 0 {
		w.committed.Tell()
	}
	return nil, true, nil
}

func (w *writer) answerTaken(live []*request, err error) {
	w.health.failed(err)
	for _, r := range live {
		r.Answer(err)
	}
}
