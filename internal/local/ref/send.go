package ref

import (
	"fmt"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/local/access"
)

// ErrClientBehind accompanies the latch of a client's actor, for which a topic doesn't wait.
var ErrClientBehind = fmt.Errorf("%w: the client is behind", actor.ErrBackpressure)

// Pass sends a message on to any ref, in the mode of its envelope. Its results are those of [contract.Ref.Send].
func Pass(to actor.PID, e Envelope) (retry *actor.Latch, err error) {
	switch {
	case e.MayBlock:
		return actor.TellOrRetry(to, e.Msg, e.From, e.AtOnce)
	case e.AtOnce:
		return nil, to.Offer(e.Msg, e.From)
	}
	return nil, to.TellFrom(e.Msg, e.From)
}

// Tell sends a message, and blocks while the way is full, as actor.Ref.Tell does.
func Tell(to actor.PID, e Envelope) error {
	e.MayBlock = true
	retry, err := Pass(to, e)
	if retry == nil {
		return err
	}
	return access.System(to.System()).Refs.Tell(to, e)
}
