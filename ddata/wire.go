package ddata

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/cespare/xxhash/v2"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/ddata/internal/core"
	"github.com/troupe-go/troupe/internal/actors/access"
)

// envelope carries a batch of protocol messages between replicators. It identifies the sender by
// its node incarnation, because a ref would lead to whichever process currently has the sender's
// address.
type envelope struct {
	From membership.Node
	Msgs []core.Message
	// encoded holds the protocol messages of an outgoing envelope as bytes. The field Msgs is set
	// only in received envelopes.
	encoded []byte
}

// maxEnvelope is the maximum size of an envelope in bytes. Remoting splits large messages into
// parts.
const maxEnvelope = 64 << 20

// Register registers the messages and elements of this package. [Start] calls it. If you call it before
// the node joins a cluster, the node won't log warnings about unknown messages.
func Register(reg *codec.Registry) error {
	if err := core.RegisterTypes(reg); err != nil {
		return err
	}
	if err := codec.Register[envelope](reg, "troupe.ddata.Carried.v1", codec.PermissionMember, codec.MaxSize(maxEnvelope)); err != nil {
		return fmt.Errorf("register the messages of distributed data: %w", err)
	}
	err := errors.Join(
		codec.Register[VersionVector](reg, "troupe.ddata.VersionVector.v1"),
		codec.Register[Change](reg, "troupe.ddata.Change.v1"),
	)
	if err != nil {
		return fmt.Errorf("register the types of distributed data: %w", err)
	}
	return nil
}

func (c envelope) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	return append(c.From.Append(b), c.encoded...), nil
}

func (c *envelope) DecodeWire(s codec.Scope, b []byte) (err error) {
	c.From, b, err = membership.DecodeNode(b)
	for err == nil && len(b) > 0 {
		var msg any
		if msg, b, err = s.Registry.Read(s, b); err != nil {
			break
		}
		m, ok := msg.(core.Message)
		if !ok {
			return fmt.Errorf("%w: a replicator was sent a %T", codec.ErrMalformed, msg)
		}
		c.Msgs = append(c.Msgs, m)
	}
	return err
}

// maxSend is the maximum number of bytes of protocol messages that are batched into one [envelope]
// for another replicator. A larger message is sent alone.
const maxSend = 32 << 10

// sender sends messages to the replicators of other nodes. It is safe for concurrent use.
type sender struct {
	sys         *actor.System
	self        membership.Node
	path        string        // actor path of the replicator, the same on every node
	changeBytes atomic.Uint64 // bytes of changes sent, for Stats.SentBytes
	// inTransit is the set of large envelopes that are being sent, so that duplicates can be
	// dropped. Its keys have the type [transfer].
	inTransit sync.Map
}

// send sends all messages, and batches those for the same node into envelopes. It returns an error
// for each message that can't be encoded.
func (s *sender) send(all []core.Send) (problems []error) {
	slices.SortStableFunc(all, func(a, b core.Send) int { return a.To.Compare(b.To) })
	e := encoder{scope: s.sys.Scope()}
	var b []byte
	for at, m := range all {
		start := len(b)
		var err error
		if b, err = e.append(b, m.Msg); err != nil {
			problems = append(problems, err)
		}
		if core.IsChange(m.Msg) {
			s.changeBytes.Add(uint64(len(b) - start))
		}
		if start > 0 && len(b) > maxSend {
			s.tell(m.To, b[:start])
			b = b[start:]
		}
		if len(b) > 0 && (at == len(all)-1 || all[at+1].To != m.To) {
			s.tell(m.To, b)
			b = nil
		}
	}
	return problems
}

// encoder encodes protocol messages. It caches one encoding, so that a broadcast is encoded only
// once.
type encoder struct {
	scope codec.Scope
	// last is the first message of the latest batch. Its encoding is cached, because the next node
	// usually receives the same message.
	last  core.Message
	bytes []byte // cached encoding of the message in encoder.last
}

func (e *encoder) append(b []byte, m core.Message) ([]byte, error) {
	if e.last != nil && core.Same(e.last, m) {
		return append(b, e.bytes...), nil
	}
	start := len(b)
	b, err := e.scope.Registry.Append(e.scope, b, m)
	if start == 0 && err == nil {
		e.last, e.bytes = m, b
	}
	return b, err
}

func (s *sender) tell(to membership.Node, encoded []byte) {
	replicator := s.replicatorAt(to)
	if len(encoded) <= maxSend {
		replicator.Tell(envelope{From: s.self, encoded: encoded})
		return
	}
	key := transfer{to, len(encoded), xxhash.Sum64(encoded)}
	if _, repeated := s.inTransit.LoadOrStore(key, nil); repeated {
		return
	}
	replicator.Tell(envelope{From: s.self, encoded: encoded})
	access.Direct.Receipt(replicator).Notify(func() { s.inTransit.Delete(key) })
}

// transfer identifies a large envelope that is in flight to a node, so that duplicates can be
// dropped. The protocol resends unanswered messages quickly, and these copies would saturate a slow
// link while the original is still being transmitted.
type transfer struct {
	to   membership.Node
	size int
	sum  uint64
}

func (s *sender) replicatorAt(n membership.Node) actor.PID {
	return s.sys.RefOf(actor.Location{System: s.sys.Name(), Addr: n.Addr, UID: n.UID, Path: s.path})
}
