package host

import (
	"time"

	"github.com/troupe-go/troupe/actor"
)

// FullWaitMax is how long a patient sender waits for a full buffer that doesn't move, as while a shard has no home.
const FullWaitMax = 3 * time.Second

// retryError is the result of a [Message.Patient] that wasn't taken, and is no dead letter either.
type retryError struct{ after *actor.Latch }

func (retryError) Error() string { return "the way to the entity is full" }

// RetryAfter returns the result that makes a patient sender try again when a latch opens.
func RetryAfter(l *actor.Latch) error { return retryError{l} }

// Retry splits the result of a patient message like that of actor.TellOrRetry.
func Retry(err error) (*actor.Latch, error) {
	if r, ok := err.(retryError); ok {
		return r.after, actor.ErrBackpressure
	}
	return nil, err
}
