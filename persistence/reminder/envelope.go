package reminder

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"

	"github.com/troupe-go/troupe/internal/wire"
)

// envelope holds the reminder metadata for which [Record] has no fields. It is encoded at the start
// of the payload, so every [Store] preserves it. An older release that doesn't know envelopeType
// can't decode such a record: it reports each delivery as [Failed], and leaves the record in the
// store.
type envelope struct {
	// replaced is the reminder's original name, if this record holds an unconfirmed occurrence that
	// was moved to another key because the reminder was set again; see [replacedKey].
	replaced   string
	cron, zone string
	// effect is the name that the application gave the reminder, if an entity's effect set it. The
	// record's own Name is then a generated token; see [effectRows].
	effect string
}

const (
	envelopeType = "troupe.reminder.Envelope.v1"
	// effectType is the Record.Type of a reminder that an effect has set. The encoding is that of
	// envelopeType, except that the first field holds envelope.effect instead of envelope.replaced.
	effectType = "troupe.reminder.Effect.v1"
	// maxPayloadPrefix is the number of payload bytes that a worker reads from a SQL store when it
	// looks for due reminders. It is large enough for any [envelope].
	maxPayloadPrefix = 1024
)

// wrap returns r with e encoded at the start of its payload. If e is empty, it returns r unchanged.
func (e envelope) wrap(r Record) Record {
	if e == (envelope{}) {
		return r
	}
	var b []byte
	outer := envelopeType
	if e.effect != "" {
		outer, e.replaced = effectType, e.effect
	}
	for _, field := range []string{e.replaced, e.cron, e.zone, r.Type} {
		b = wire.AppendString(b, field)
	}
	r.Type, r.Payload = outer, append(b, r.Payload...)
	return r
}

// unwrap is the inverse of [envelope.wrap]: it splits a stored record into its envelope, which may
// be empty, and the original record.
func unwrap(r Record) (envelope, Record, error) {
	outer := r.Type
	if outer != envelopeType && outer != effectType {
		return envelope{}, r, nil
	}
	in := wire.NewReader(r.Payload)
	e := envelope{replaced: in.String(), cron: in.String(), zone: in.String()}
	r.Type = in.String()
	r.Payload = in.Rest()
	if err := in.Err(); err != nil {
		return envelope{}, r, fmt.Errorf("the stored reminder is damaged; set it again or cancel it: %w", err)
	}
	if outer == effectType {
		e.effect, e.replaced = e.replaced, ""
	}
	return e, r, nil
}

// NameOf returns the name under which the application set the reminder stored in r. It differs from
// r.Name if an effect set the reminder, or if the reminder was replaced during a delivery.
func NameOf(r Record) string { return nameOf(r) }

// nameOf implements [NameOf].
func nameOf(r Record) string {
	e, _, _ := unwrap(r) // valueOf returns the error
	return cmp.Or(e.effect, e.replaced, r.Name)
}

// replacedKey returns the key to which an unconfirmed occurrence is moved when its reminder is set
// again during the delivery. The reminder's name is hashed, because adding a prefix could exceed
// the length limit.
func replacedKey(reminder Key) Key {
	sum := sha256.Sum256([]byte(reminder.Name))
	return Key{Entity: reminder.Entity, Name: "troupe-replaced-" + hex.EncodeToString(sum[:16])}
}

// successorSuffix is appended to the revision of a reminder that has replaced one with an
// unconfirmed delivery. It tells the worker to check for that older occurrence, which must be
// delivered first.
const successorSuffix = "+"
