package relay

import (
	"fmt"

	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/base/overload"
	"github.com/troupe-go/troupe/internal/local/outbox"
	"github.com/troupe-go/troupe/internal/wire"
)

// DurableBatch is a [Batch] of durable messages. It has a wire name of its own, so that release 0.5 never decides such a message by
// the rules of feeds. The commands travel as they are stored, so a node in between drops no field that it doesn't know.
type DurableBatch struct {
	overload.Paced // a courier has one batch on its way to an entity

	Log   string
	Items []Item // made by DurableItem

	endAttempt func() // see Batch
}

// NoCommand reaches the entity in place of a command that it must not decide.
type NoCommand struct {
	// Err is why the command can't be decoded; nil if an operator has rejected the message.
	Err error
}

// DurableItem returns the item for a message.
func DurableItem(s codec.Scope, m *outbox.Posted, rejected bool) Item {
	if rejected {
		return Item{Msg: NoCommand{}, Durable: m}
	}
	if _, encrypted := m.Encrypted(); encrypted {
		return Item{Msg: NoCommand{outbox.ErrEncrypted}, Durable: m}
	}
	command, err := s.Registry.Decode(s, m.Command.Name, m.Command.Payload)
	if err != nil {
		command = NoCommand{fmt.Errorf("decode the durable message: %w", err)}
	}
	return Item{Msg: command, Durable: m}
}

// isRejected reports whether an operator has rejected the message of an item.
func isRejected(item Item) bool {
	absent, isAbsent := item.Msg.(NoCommand)
	return isAbsent && absent.Err == nil
}

// BatchOf returns the batch that a message is.
func BatchOf(msg any) (Batch, bool) {
	switch m := msg.(type) {
	case Batch:
		return m, true
	case DurableBatch:
		return Batch(m), true
	}
	return Batch{}, false
}

// AppendWire appends the log, and for each item whether it is rejected, and its message.
func (m DurableBatch) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	b = wire.AppendUvarint(wire.AppendString(b, m.Log), uint64(len(m.Items)))
	var posted []byte
	for _, item := range m.Items {
		posted = item.Durable.Append(posted[:0])
		b = wire.AppendBytes(wire.AppendBool(b, isRejected(item)), posted)
	}
	return b, nil
}

// DecodeWire reverses AppendWire.
func (m *DurableBatch) DecodeWire(s codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	m.Log = r.String()
	m.Items = make([]Item, r.Count(16))
	for i := range m.Items {
		rejected := r.Bool()
		posted, err := outbox.DecodePosted(r.Bytes())
		if err != nil {
			return fmt.Errorf("durable message %d: %w", i, err)
		}
		m.Items[i] = DurableItem(s, posted, rejected)
	}
	return r.Err()
}

// Durable returns the durable message of a step, or nil for the record of a feed.
func (s *Step) Durable() *outbox.Posted { return s.run.items[s.index].Durable }

// Blame records whether a durable message is the cause if the entity fails now. It has no effect
// for the record of a feed.
func (s *Step) Blame(isCause bool) {
	if s.Durable() != nil {
		s.run.inlet.blamed.Store(isCause)
	}
}

// TakeBlame reports whether a durable message has caused the entity's latest failure, and resets
// that for the next incarnation. The inlet may be nil.
func (in *Inlet) TakeBlame() bool { return in != nil && in.blamed.Swap(false) }
