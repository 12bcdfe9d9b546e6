package postgres

import (
	"context"
	"fmt"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
)

// resolve retries the requests in live, whose transaction failed with err, until deadline. Each
// request ends up answered, or postponed because its head is locked. If doubt is true, the
// transaction may have committed, so resolve checks whether each request is stored before it writes
// it again. Otherwise it retries each request separately, so that one bad request doesn't fail the
// others.
func (w *writer) resolve(live []*request, doubt bool, err error, deadline time.Time) {
	if !doubt && len(live) > 1 {
		w.resolveEach(live, false, err, deadline)
		return
	}
	if !doubt && blocked(err) {
		w.postpone(live, deadline)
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
			w.postpone(live, deadline)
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

// retry makes one more attempt to write the requests in live. If doubt is true, it skips those that
// are already stored. On failure, it returns the unanswered requests and the error; sent reports
// whether the attempt got as far as sending its writes and commit.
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
	// Acknowledge the events that were found only after this commit. Until then they were visible,
	// but perhaps not on the standbys.
	for _, r := range stored {
		r.Answer(nil)
	}
	if len(stored) > 0 {
		w.committed.Tell()
	}
	return nil, true, nil
}

func (w *writer) answerTaken(live []*request, err error) {
	w.noteFailure(live, err)
	for _, r := range live {
		r.Answer(err)
	}
}
