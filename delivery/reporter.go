package delivery

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/component"
)

// reportAfter is how long a busy consumer may batch confirmations. If its node dies, the messages
// that it has confirmed during that time are delivered again.
const reportAfter = 5 * time.Millisecond

// reporter makes the consumers of an actor system send their batched confirmations: after
// reportAfter, and before the node leaves its cluster. They share one timer, because a timer for each
// batch would cost more than the batch.
type reporter struct {
	clock   actor.Clock
	leaving atomic.Bool // set when the node is about to be removed from its cluster

	mu  sync.Mutex  // may be locked while a consumer's mu is held
	due []*consumer // the timer runs while this list isn't empty
}

func reporterOf(sys *actor.System) (*reporter, error) {
	return actor.Extension(sys, func(sys *actor.System) (*reporter, error) {
		r := &reporter{clock: sys.Clock()}
		err := component.BeforeExit(sys, "report the last confirmations of consumers", func(context.Context) error {
			r.leaving.Store(true)
			r.reportAll()
			return nil
		})
		if errors.Is(err, actor.ErrStopped) { // the first consumer starts while the node is being removed
			r.leaving.Store(true)
			err = nil
		}
		return r, err
	})
}

// add makes c report within reportAfter.
func (r *reporter) add(c *consumer) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.due) == 0 {
		r.clock.AfterFunc(reportAfter, r.reportAll)
	}
	r.due = append(r.due, c)
}

func (r *reporter) reportAll() {
	r.mu.Lock()
	due := r.due
	r.due = nil
	r.mu.Unlock()
	for _, c := range due {
		c.reportNow()
	}
}
