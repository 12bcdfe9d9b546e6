package relay

import (
	"fmt"
	"time"

	"github.com/troupe-go/troupe/actor"
)

// BatchItems is the maximum number of items in a batch. BatchBytes is the size at which no further
// item is added, so the last item may exceed it.
const (
	BatchItems = 512
	BatchBytes = 256 << 10
)

// Send sends a [Batch] or a [DurableBatch] to entity without blocking, and calls done once with the
// result. done must not block or send to an entity, because it may be called while sharding holds a
// routing lock.
func Send(sys *actor.System, entity actor.PID, batch any, timeout time.Duration, done func(Result)) {
	b, _ := BatchOf(batch)
	count := len(b.Items)
	promise := sys.Promise(timeout, func(answer any, err error) {
		result, ok := answer.(Result)
		if !ok || result.Confirmed > count {
			result = Result{Err: err}
			if err == nil {
				result.Err = fmt.Errorf("the answer to %d records is a %T that doesn't confirm them", count, answer)
			}
		}
		done(result)
	})
	if err := entity.Offer(batch, promise.PID()); err != nil {
		promise.Fail(err)
	}
}
