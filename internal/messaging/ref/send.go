package ref

import (
	"fmt"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/access"
)

// ErrClientBehind is returned with the retry latch when the backpressure comes from an actor on a
// client. Topics test for it, because they don't wait for slow clients.
var ErrClientBehind = fmt.Errorf("%w: the client is behind", actor.ErrBackpressure)

// Pass forwards e to any kind of ref, honouring e.MayBlock, e.AtOnce and e.Checked. The results are
// as for [handle.Ref.Send].
func Pass(to actor.PID, e Envelope) (retry *actor.Latch, err error) {
	switch {
	case e.MayBlock:
		return access.Direct.TellOrRetry(to, e.Msg, e.From, e.AtOnce)
	case !e.Checked && access.Direct.HandlerOf(to) != nil: // Offer and TellFrom would mark e as checked
		return nil, access.System(to.System()).Refs.Pass(to, e)
	case e.AtOnce:
		return nil, to.Offer(e.Msg, e.From)
	}
	return nil, to.TellFrom(e.Msg, e.From)
}

// Tell sends e and blocks under backpressure, as actor.Ref.Tell does.
func Tell(to actor.PID, e Envelope) error {
	e.MayBlock = true
	retry, err := Pass(to, e)
	if retry == nil {
		return err
	}
	return access.System(to.System()).Refs.Tell(to, e)
}
