package host

import "github.com/troupe-go/troupe/actor"

// retryError is the result of a [Message.MayBlock] that wasn't taken, and is no dead letter either.
type retryError struct{ after *actor.Latch }

func (retryError) Error() string { return "the way to the entity is full" }

// Retry splits the result of a patient message like that of actor.TellOrRetry.
func Retry(err error) (*actor.Latch, error) {
	if r, ok := err.(retryError); ok {
		return r.after, actor.ErrBackpressure
	}
	return nil, err
}
