package actor

import (
	"strings"

	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/base/askstate"
	"github.com/troupe-go/troupe/internal/base/opaque"
	"github.com/troupe-go/troupe/internal/wire"
)

// Nodes tell each other about asks with notices. A notice is addressed like an answer, so no mailbox is on its way. It is
// sent only to nodes that understand it. The loss of a notice is no dead letter: the ask still ends at its deadline.
type (
	// askMoved tells an asker that a node has passed the request on to another node. If to is zero, the request can't be tracked any more.
	askMoved struct{ from, to nodeKey }
	// askCancelled tells the node that has a request that the asker has given up.
	askCancelled struct{ ask Location }
	// askHandlerFailed tells an asker about a failure after which the ask may stay open.
	askHandlerFailed struct{ cause string }
)

func isNotice(msg any) bool {
	switch msg.(type) {
	case askMoved, askCancelled, askHandlerFailed:
		return true
	}
	return false
}

// noticeLink is a [Link] that knows whether its node understands notices.
type noticeLink interface{ TakesNotices() (takes, known bool) }

func takesNotices(l Link) bool {
	link, ok := l.(noticeLink)
	if !ok {
		return false
	}
	takes, _ := link.TakesNotices()
	return takes
}

// lacksNotices reports whether a node is known to run a release without notices. l may be nil.
func lacksNotices(l Link) bool {
	link, ok := l.(noticeLink)
	if !ok {
		return false
	}
	takes, known := link.TakesNotices()
	return known && !takes
}

// reportMove tells the node of an ask, if that is another node, where the request has gone. to is nil if that is unknown.
func reportMove(ask *process, to *remoteTarget) {
	asker, remote := ask.t.(*remoteTarget)
	if !remote || !takesNotices(asker.link) || isAnswered(ask) {
		return
	}
	notice := askMoved{from: nodeKey{ask.sys.Addr(), ask.sys.uid}}
	if to != nil {
		notice.to = nodeKey{to.loc.Addr, to.loc.UID}
	}
	if notice.to.addr != asker.loc.Addr { // the asker's node notices a request that returns
		_, _ = asker.link.Send(notice, PID{}, false)
	}
}

// causeLink is a [Link] that sends an askHandlerFailed if its node understands that notice, also if the node is yet to be met.
type causeLink interface{ SendCause(notice any) }

// reportCause gives an unanswered ask the failure that its timeout will name.
func reportCause(ask *process, cause string) {
	if isAnswered(ask) {
		return
	}
	switch asker := ask.t.(type) {
	case *reply:
		asker.noteFailure(cause)
	case *remoteTarget:
		if link, ok := asker.link.(causeLink); ok {
			link.SendCause(askHandlerFailed{wire.BoundedErrorText(cause)})
		}
	}
}

// noticePath is the path of an ask that can't exist.
const noticePath = tempPrefix + "0"

// sendNotice sends a notice to the node of an actor, behind the messages to that actor.
func sendNotice(at *remoteTarget, notice askCancelled) {
	node := Location{System: at.loc.System, Addr: at.loc.Addr, UID: at.loc.UID, Path: noticePath}
	if link := opaque.Load(&at.sys.wire).link(node); takesNotices(link) {
		_, _ = link.Send(wire.Behind{Msg: notice, Path: at.loc.Path}, PID{}, false)
	}
}

// takeNotice handles a message for the ask with a number, and reports whether the ask must not get the message.
func (s *System) takeNotice(number uint64, msg any) bool {
	switch m := msg.(type) {
	case askMoved:
		if r := s.askNumbered(number); r != nil {
			r.follow(m)
		}
		return true
	case askCancelled:
		if m.ask.Addr != s.Addr() && wire.IsAskPath(m.ask.Path) {
			cancelAsk(s.RefOf(m.ask).p)
		}
		return true
	case askHandlerFailed:
		if r := s.askNumbered(number); r != nil {
			r.noteFailure(m.cause)
		}
		return true
	case Failure: // another copy of the request may still be answered
		remote, _ := m.Err.(*RemoteError)
		if remote == nil || !remote.abandoned {
			return false
		}
		r := s.askNumbered(number)
		staysOpen := r != nil && (!r.askRecord.isTracked() || r.askRecord.Load().IsHandled()) // release 0.5 abandons forwarded asks too
		if staysOpen {
			r.noteFailure(strings.TrimPrefix(remote.Text, abandonedPrefix))
		}
		return staysOpen
	}
	return false
}

// isTracked reports whether the request is known to have one holder.
func (c *askRecord) isTracked() bool {
	at := c.at.Load()
	return c.holder() != askstate.Untracked && (at == nil || !lacksNotices(at.link))
}

// askNumbered returns the open ask of this system with a number, or nil.
func (s *System) askNumbered(number uint64) *reply {
	p := s.temps.get(number)
	if p == nil {
		return nil
	}
	r, _ := p.t.(*reply)
	return r
}

// follow records a move of the request, in a remoteTarget that has only a location. The notices of two nodes may overtake each
// other, and then the track is lost.
func (r *reply) follow(m askMoved) {
	at := r.askRecord.at.Load()
	if at == nil { // the request has returned to this node
		r.askRecord.note(askstate.Untrack)
		return
	}
	next := &remoteTarget{process: process{sys: r.sys}, loc: at.loc}
	if at.loc.Addr == m.from.addr && m.to.addr != "" {
		next.loc.Addr, next.loc.UID = m.to.addr, m.to.uid
	} else {
		r.askRecord.note(askstate.Untrack)
	}
	r.askRecord.at.Store(next)
}

func (k nodeKey) append(b []byte) []byte {
	return wire.AppendUint64(wire.AppendString(b, k.addr), k.uid)
}

func (m askMoved) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	return m.to.append(m.from.append(b)), nil
}

func (m *askMoved) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	m.from = nodeKey{r.String(), r.Uint64()}
	m.to = nodeKey{r.String(), r.Uint64()}
	return r.Err()
}

func (m askCancelled) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	return m.ask.Append(b), nil
}

func (m *askCancelled) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	m.ask = readLocation(r)
	return r.Err()
}

func (m askHandlerFailed) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	return wire.AppendString(b, wire.BoundedErrorText(m.cause)), nil
}

func (m *askHandlerFailed) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	m.cause = wire.BoundedErrorText(r.String())
	return r.Err()
}
