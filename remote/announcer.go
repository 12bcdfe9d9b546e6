package remote

import (
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/local/ended"
	"github.com/troupe-go/troupe/remote/internal/assoc"
	"github.com/troupe-go/troupe/remote/internal/proto"
)

// announcer reports on a peer to the log and the event stream. Only the peer's runner uses it.
type announcer struct {
	box *outbox

	incompatibleLogged string    // the last logged reason why the settings don't fit
	lastFailure        error     // why the last attempt to connect failed; nil: it didn't
	lossLoggedAt       time.Time // when the last lost connection was logged at info level
}

// met reports which incarnation is at the address.
func (a *announcer) met(who proto.Identity) {
	a.incompatibleLogged, a.lastFailure = "", nil
	a.box.node.log().Debug().Str("peer", a.box.addr).Uint64("uid", who.UID).Msg("connected")
	a.box.node.sys.Publish(Connected{Addr: a.box.addr, UID: who.UID})
	if who.HasOtherTypes(a.box.node.self) {
		a.box.node.log().Info().Str("peer", a.box.addr).Msg("that node has registered other message types than this one, which is normal during an upgrade, or if nodes have different tasks; types that can't be decoded are logged when they arrive")
		a.box.node.sys.Publish(TypesDiffer{Addr: a.box.addr, UID: who.UID})
	}
}

func (a *announcer) gone(e assoc.Ended) {
	a.box.node.log().WithLevel(levelOf(e.Why)).Str("peer", a.box.addr).Uint64("uid", e.UID).Stringer("reason", e.Why).Msg("peer is gone")
	if e.Why == assoc.Replaced || e.Why == assoc.Stopped {
		a.box.node.sys.Publish(ended.Departure{Node: membership.Node{Addr: a.box.addr, UID: e.UID}})
	}
	a.box.node.sys.Publish(Gone{Addr: a.box.addr, UID: e.UID, Reason: e.Why.String()})
}

// levelOf is the log level of the end of an incarnation. A node that stops in good order
// or is restarted needs no attention.
func levelOf(why assoc.Reason) zerolog.Level {
	switch why {
	case assoc.Replaced, assoc.Stopped, assoc.Unused:
		return zerolog.DebugLevel
	}
	return zerolog.InfoLevel
}

func (a *announcer) declaredDead(e assoc.DeclaredDead) {
	a.box.node.log().Warn().Str("peer", a.box.addr).Uint64("uid", e.UID).Msg("that node has declared this one dead: " + e.Text)
	a.box.node.sys.Publish(DeclaredDead{By: a.box.addr, UID: e.UID})
}

// sameLoss is the time within which all lost connections to a node are logged as one.
const sameLoss = time.Second

// lost logs that an open stream broke. The event follows once it is known which messages
// have arrived.
func (a *announcer) lost(lane proto.LaneID, err error) {
	level, now := zerolog.InfoLevel, a.box.node.clock.Now()
	if a.box.node.closing.Load() || !a.lossLoggedAt.IsZero() && now.Sub(a.lossLoggedAt) < sameLoss {
		level = zerolog.DebugLevel
	} else {
		a.lossLoggedAt = now
	}
	a.box.node.log().WithLevel(level).Str("peer", a.box.addr).Stringer("lane", lane).Err(err).Msg("connection lost; messages on their way may be lost")
}

// notConnected reports a failed attempt to connect to the address.
func (a *announcer) notConnected(uid uint64, cause Cause, text string) {
	err := &NotConnectedError{Addr: a.box.addr, Cause: cause, Text: text}
	a.lastFailure = err
	a.box.connectErr.Store(err)
	a.box.node.sys.Publish(NotConnected{Addr: a.box.addr, UID: uid, Cause: cause, Text: text})
	if cause == CauseRefused {
		a.box.node.sys.Publish(Refused{Addr: a.box.addr})
	}
}

// incompatible logs that the settings of the two nodes don't fit. It doesn't repeat the same
// reason.
func (a *announcer) incompatible(text string) {
	if a.incompatibleLogged != text {
		a.incompatibleLogged = text
		a.box.node.log().Error().Str("peer", a.box.addr).Msg("can't talk to this node: it " + text)
	}
}
