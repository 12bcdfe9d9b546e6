package relay

import (
	"fmt"
	"time"

	"github.com/troupe-go/troupe/actor"
)

// A batch has at most BatchItems items. It ends with the item that takes it to BatchBytes.
const (
	BatchItems = 512
	BatchBytes = 256 << 10
)

// Send offers a [Batch] or a [DurableBatch] to an entity, and calls done once. done must not block or send to an entity, because its
// caller may hold the lock of a route.
func Send(sys *actor.System, entity actor.PID, batch any, timeout time.Duration, done func(Result)) {
	b, _ := BatchOf(batch)
	count := len(b.Items)
	promise := sys.Promise(timeout, func(answer any, err error) {
		result, ok := answer.(Result)
		if !ok || result.Confirmed > count {
			result = Result{Err: err}
			if err == nil {
				result.Err = fmt.Errorf("the answer to %d records is %+v", count, answer)
			}
		}
		done(result)
	})
	if err := entity.Offer(batch, promise.PID()); err != nil {
		promise.Fail(err)
	}
}
