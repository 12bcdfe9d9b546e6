package client

import (
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/client/internal/core"
	"github.com/troupe-go/troupe/client/internal/framing"
	"github.com/troupe-go/troupe/codec"
)

// inbox passes on what arrives on a connection, on the goroutine that reads: messages and answers to
// those who get them, everything about the connection to the connector.
type inbox struct {
	connector actor.PID
	out       *sendQueue
	refs      *refs
	stopped   *atomic.Bool // the connector doesn't listen any more
	scope     codec.Scope  // resolves refs to the cluster
	conn      *framing.Conn
}

func (i *inbox) Frame(b []byte) error {
	if i.stopped.Load() {
		return ErrClosed
	}
	f, err := core.Decode(b)
	if err != nil {
		return err
	}
	switch f.Kind {
	case core.Answer:
		i.answer(f)
		return nil
	case core.Failed:
		i.out.handlerFailed(f.Number, f.Text)
		return nil
	case core.Ack:
		i.out.acknowledged(i.conn, f.Number, f.Text)
		return nil
	case core.Deliver:
		i.deliver(f)
		return nil
	case core.Ping:
		return nil // the connection has counted it
	}
	f.Actor, f.Body = nil, nil // b is valid during the call only
	return i.connector.TryTell(incoming{i.conn, f})
}

func (i *inbox) Aborted(b []byte, cause error) {
	f, _ := core.Decode(b) // Frame has decoded it before
	if f.Kind == core.Answer {
		i.out.answered(f.Number, actor.Failure{Err: fmt.Errorf("decode the answer: %w", cause)})
		return
	}
	i.undecodable(actor.PID{}, cause)
}

func (i *inbox) undecodable(to actor.PID, cause error) {
	i.refs.sys.Log().Warn().Err(cause).Msg("can't read a message from the cluster")
	i.refs.sys.Drop(to, nil, actor.PID{}, actor.DropDecode)
}

func (i *inbox) answer(f core.Frame) {
	if f.Number == 0 { // see core.AckRequest
		i.out.acknowledged(i.conn, 0, "")
		return
	}
	answer, _, err := i.scope.Registry.Read(i.scope, f.Body)
	if err != nil {
		answer = actor.Failure{Err: fmt.Errorf("decode the answer: %w", err)}
	}
	i.out.answered(f.Number, answer)
}

// deliver passes a message from the cluster to an actor of this process.
func (i *inbox) deliver(f core.Frame) {
	if f.Target.Kind == core.Subscription && !i.out.isOpen(i.conn) {
		return // the next gateway brings what is published
	}
	msg, _, err := i.scope.Registry.Read(i.scope, f.Body)
	var loc actor.Location
	if _, unknown := loc.Decode(f.Actor); unknown != nil || err != nil {
		i.undecodable(i.refs.sys.RefOf(loc), errors.Join(err, unknown))
		return
	}
	_ = i.refs.sys.RefOf(loc).TellFrom(msg, i.refs.sender(f.Text)) // drops are counted
}

func (i *inbox) Closed(cause error) {
	if !i.stopped.Load() {
		_ = i.connector.TryTell(ended{i.conn, cause}) // a drop has been counted
	}
}
