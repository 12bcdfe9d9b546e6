package reminder

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"

	"github.com/troupe-go/troupe/internal/wire"
)

// envelope is what a [Record] has no fields for. It is stored in front of the payload, so every
// [Store] keeps it. A release that doesn't know envelopeType can't decode the value: it reports each
// delivery as [Failed], and leaves the record in the store.
type envelope struct {
	// replaced is the name of the reminder, if the record is its last occurrence; see [replacedKey].
	replaced   string
	cron, zone string
	// effect is the name of the reminder, if an effect has set it; see [effectRows].
	effect string
}

const (
	envelopeType = "troupe.reminder.Envelope.v1"
	// effectType is an envelope with the name from an effect in place of a replaced one.
	effectType = "troupe.reminder.Effect.v1"
	// maxHead is a number of bytes at the beginning of a payload that contains any envelope.
	maxHead = 1024
)

// wrap returns r with the envelope. An empty envelope isn't stored.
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

// unwrap returns what was given to wrap.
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

// NameOf returns the name that the program has given the reminder of a record. It differs from r.Name if an
// effect has set the reminder, or if the reminder was replaced during a delivery.
func NameOf(r Record) string { return nameOf(r) }

// nameOf returns the name under which the reminder of a record was set.
func nameOf(r Record) string {
	e, _, _ := unwrap(r) // valueOf returns the error
	return cmp.Or(e.effect, e.replaced, r.Name)
}

// replacedKey returns where an occurrence is kept whose reminder was replaced during its delivery.
// The name is hashed, because it may have the greatest length already.
func replacedKey(reminder Key) Key {
	sum := sha256.Sum256([]byte(reminder.Name))
	return Key{Entity: reminder.Entity, Name: "troupe-replaced-" + hex.EncodeToString(sum[:16])}
}

// successorSuffix ends the revision of a reminder that may have to wait for a replaced one.
const successorSuffix = "+"
