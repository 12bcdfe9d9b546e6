package relay

import (
	"fmt"

	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/durablemessages/outbox"
	"github.com/troupe-go/troupe/internal/load/overload"
	"github.com/troupe-go/troupe/internal/wire"
)

// DurableBatch is a [Batch] of durable messages. It has its own wire name, so that these messages
// are never handled as feed records. The commands are sent in their stored encoding, so that a
// forwarding node can't drop fields that it doesn't know.
type DurableBatch struct {
	overload.Paced // a courier sends an entity only one batch at a time

	Log   string
	Alias string // always empty; it lets the type be converted to Batch
	Items []Item // the durable messages, each created by DurableItem

	endAttempt func() // endAttempt tells the crash-loop guard that the batch has finished. It may be nil.
}

// NoCommand is sent to an entity in place of a durable message's command, if the command can't be
// decoded or an operator has rejected it.
type NoCommand struct {
	// Err is why the command can't be decoded; nil if an operator has rejected the message.
	Err error
}

// DurableItem decodes the durable message m into a batch item. The item holds a [NoCommand] if
// rejected is set, or if m is encrypted or can't be decoded.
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

// BatchOf returns msg as a Batch if it is a [Batch] or a [DurableBatch], and otherwise false.
func BatchOf(msg any) (Batch, bool) {
	switch m := msg.(type) {
	case Batch:
		return m, true
	case DurableBatch:
		return Batch(m), true
	}
	return Batch{}, false
}

// AppendWire appends the encoded batch to b: m.Log, followed by each durable message with a flag
// that is set if an operator has rejected it.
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

// Durable returns the durable message that s delivers to the entity, or nil if s delivers a feed's
// record.
func (s *Step) Durable() *outbox.Posted { return s.run.items[s.index].Durable }

// Detach makes [OwnStep] return nil for s from now on. An entity calls it after it has stored its
// decision about the message, if it stores further events while s is still the current sender.
// Package persistence would otherwise drop those writes as duplicates of the message.
func (s *Step) Detach() {
	s.run.inlet.mu.Lock()
	defer s.run.inlet.mu.Unlock()
	s.detached = true
}

// Blame records whether a failure of the entity from now on should be attributed to this step's
// durable message; see [Inlet.TakeBlame]. It has no effect for a feed record.
func (s *Step) Blame(isCause bool) {
	if s.Durable() != nil {
		s.run.inlet.blamed.Store(isCause)
	}
}

// TakeBlame reports whether a durable message has caused the entity's latest failure, and resets
// that for the next incarnation. The inlet may be nil.
func (in *Inlet) TakeBlame() bool { return in != nil && in.blamed.Swap(false) }
