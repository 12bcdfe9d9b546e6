package persistence

import (
	"bytes"

	"github.com/troupe-go/troupe/internal/wire"
)

// outcome is a bookkeeping record, stored in a [HandledName] event or in a snapshot. It normally
// holds the id and replies of a command that produced events. Other kinds of record reuse this
// encoding, so that older releases can parse and skip them: see [positions.record],
// [tokens.record], [ignoredFields.record] and [dedupWindow.erasedRecord].
type outcome struct {
	id      CommandID
	answers []answer // encoded replies; empty if there were none or they can't be stored
}

// answer is the wire name and payload of a reply, stored so that it can be sent again to a
// duplicate of the command. Other bookkeeping records use it as a general pair of name and value.
type answer struct {
	name    string
	payload []byte
}

func (o outcome) append(b []byte) []byte {
	b = wire.AppendString(b, o.id.Key)
	b = wire.AppendUvarint(b, o.id.Number)
	b = wire.AppendUvarint(b, uint64(len(o.answers)))
	for _, a := range o.answers {
		b = wire.AppendBytes(wire.AppendString(b, a.name), a.payload)
	}
	return b
}

func readOutcome(r *wire.Reader) outcome {
	o := outcome{id: CommandID{Key: r.String(), Number: r.Uvarint()}}
	for range r.Count(2) {
		o.answers = append(o.answers, answer{r.String(), bytes.Clone(r.Bytes())})
	}
	return o
}

// decodeOutcome reads the payload of the event [HandledName].
func decodeOutcome(payload []byte) (outcome, error) {
	r := wire.NewReader(payload)
	o := readOutcome(r)
	return o, r.Err() // a newer version may add fields
}

// wrap returns s with the bookkeeping records outcomes prepended to its payload. unwrapSnapshot
// reverses it.
func wrap(s Snapshot, outcomes []outcome) Snapshot {
	b := wire.AppendUvarint(nil, uint64(len(outcomes)))
	for _, o := range outcomes {
		b = o.append(b)
	}
	b = wire.AppendString(b, s.Name)
	s.Name, s.Payload = rememberingName, append(b, s.Payload...)
	return s
}

// unwrapSnapshot splits a stored snapshot into the snapshot of the state and the bookkeeping
// records that wrap added, in their original order.
func unwrapSnapshot(s Snapshot) (Snapshot, []outcome, error) {
	if s.Name != rememberingName {
		return s, nil, nil
	}
	var commands []outcome
	r := wire.NewReader(s.Payload)
	for range r.Count(3) {
		commands = append(commands, readOutcome(r))
	}
	s.Name = r.String()
	s.Payload = r.Rest()
	return s, commands, r.Err()
}
