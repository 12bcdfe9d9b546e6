package ref

import (
	"errors"
	"fmt"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/base/contract"
)

// ErrClientBehind accompanies the latch of a client's actor, for which a topic doesn't wait.
var ErrClientBehind = fmt.Errorf("%w: the client is behind", actor.ErrBackpressure)

// Runtime is what package actor does for Troupe's own refs.
type Runtime = contract.Runtime[actor.PID]

// RuntimeOf returns the runtime of a system.
func RuntimeOf(sys *actor.System) Runtime {
	r, _ := actor.Extension(sys, func(*actor.System) (Runtime, error) { return nil, errors.ErrUnsupported }) // every system has one
	return r
}

// Pass sends a message on to any ref, in the mode of its envelope. Its results are those of [contract.Ref.Send].
func Pass(to actor.PID, e Envelope) (retry *actor.Latch, err error) {
	switch {
	case e.Patient:
		return actor.TellOrRetry(to, e.Msg, e.From, e.AtOnce)
	case e.AtOnce:
		return nil, to.Offer(e.Msg, e.From)
	}
	return nil, to.TellFrom(e.Msg, e.From)
}

// Tell sends a message, and blocks while the way is full, as actor.Ref.Tell does.
func Tell(to actor.PID, e Envelope) error {
	e.Patient = true
	retry, err := Pass(to, e)
	if retry == nil {
		return err
	}
	return RuntimeOf(to.System()).Tell(to, e)
}
