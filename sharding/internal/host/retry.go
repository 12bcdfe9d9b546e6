package host

import "github.com/troupe-go/troupe/actor"

// retryError is the result of a [Message.MayBlock] that wasn't taken, and is no dead letter either.
type retryError struct{ after *actor.Latch }

func (retryError) Error() string { return "the way to the entity is full" }

// retryAfter returns the result that makes a patient sender try again when a latch opens.
func retryAfter(l *actor.Latch) error { return retryError{l} }

// joinRetry is the inverse of [Retry].
func joinRetry(retry *actor.Latch, err error) error {
	if retry != nil {
		return retryAfter(retry)
	}
	return err
}

// Retry splits the result of a patient message like that of actor.TellOrRetry.
func Retry(err error) (*actor.Latch, error) {
	if r, ok := err.(retryError); ok {
		return r.after, actor.ErrBackpressure
	}
	return nil, err
}
