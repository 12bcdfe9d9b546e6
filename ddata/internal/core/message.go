package core

import (
	"fmt"

	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/ddata/internal/crdt"
	"github.com/troupe-go/troupe/internal/wire"
)

// Message is a message between replicators.
type Message interface{ isMessage() }

// Comparison is the result of comparing fingerprints; 0: none was made.
type Comparison byte

// The results of a comparison.
const (
	Equal Comparison = 1 + iota
	Different
)

// The messages. Optional fields are at the end, and are only written if they are set. Earlier releases
// ignore them.
type (
	// Changes are deltas or whole values. There is no answer.
	Changes struct {
		Items []Item
		Hello *Hello // optional; for [Replicas]
	}
	// Hello introduces a replicator. It follows the items of a Changes, where earlier releases stop
	// reading; they would log a message of a new type as an error. Its sender knows fingerprints.
	Hello struct {
		// Settings is a digest of the settings that decide what is removed from a store.
		Settings uint64
		// Ask says that the sender wants a Hello in return.
		Ask bool
		// Replicas are the UIDs of the nodes of the sender's zone that are known to run the data.
		Replicas []crdt.Replica
		// Reconciles says that the sender understands [Reconcile]. Optional.
		Reconciles bool
	}
	// Imports are changes that the sender has got from another zone, for its own zone. There is
	// no answer.
	Imports struct{ Items []Item }
	// Sums has a sum for each part of the sender's keys. A node of another zone answers with the
	// digests of some parts that differ.
	Sums struct{ Sums []uint64 }
	// Write is like Changes, but it is answered with a [Written]. Request is a number that the
	// sender has chosen.
	Write struct {
		Request uint64
		Items   []Item
	}
	// Written answers a Write. Refused are the changes that couldn't be merged.
	Written struct {
		Request uint64
		Refused []Refusal
		// Survivors are the keys whose values still have an entry that the Write removes. Optional.
		Survivors []string
	}
	// Refusal says why a change of a key couldn't be merged.
	Refusal struct{ Key, Why string }
	// Read asks for the value of a key, and is answered with a [Found].
	Read struct {
		Request uint64
		Key     string
		// Fingerprint is that of the sender's value if it is large, and otherwise its digest. Optional.
		Fingerprint uint64
		// Window asks a receiver with another fingerprint for the changes in that window of its
		// history. Optional, and only after a Fingerprint.
		Window byte
	}
	// Found answers a Read. Known is false if the node doesn't have the key.
	Found struct {
		Request uint64
		Known   bool
		Item    Item
		// Comparison answers a fingerprint in place of the Item. Optional.
		Comparison Comparison
		// Fingerprint says that Item has only the changes in the window of the Read, and is the
		// fingerprint of the sender's value. Optional.
		Fingerprint uint64
	}
	// Digests has the digests of one part of the sender's keys. The receiver answers with
	// the values that differ.
	Digests struct {
		Part, Parts uint32
		Keys        []Digest
		// Sum stands for the Keys if it isn't 0. A receiver with another sum answers with its own
		// Digests. Optional.
		Sum uint64
	}
	// Digest is a key with a hash of its value.
	Digest struct {
		Key string
		Sum uint64
	}
	// Want asks for the values of keys.
	Want struct{ Keys []string }
	// Reconcile is a turn in the reconciliation of a large value, counted from 0. It is only sent to nodes
	// whose [Hello] allows it.
	Reconcile struct {
		Key, Type string
		Turn      byte
		Summary   crdt.Summary
	}
	// Pull asks for the page of keys and values that follows a key.
	Pull struct{ After string }
	// Page answers a Pull. More is false on the last page. New says that the sender has no
	// data from before it joined yet; then there are no Items.
	Page struct {
		Items     []Item
		More, New bool
		// Omitted are keys whose values fit into no message. Optional.
		Omitted []string
	}
	// Count asks what is left of retired replicas. It is answered with a [Counted] if the
	// receiver knows the same members.
	Count struct {
		Replicas []crdt.Replica
		Members  uint64
	}
	// Counted answers a Count, with the number of the set of replicas and a digest of their
	// traces.
	Counted struct{ Set, Trace uint64 }
	// Prune says that all members have sent the same Counted.
	Prune struct{ Set uint64 }
	// WantRetired asks for a set of retired replicas, and is answered with a [Retired].
	WantRetired struct{ Set uint64 }
	// Retired is a set of retired replicas to which values refer.
	Retired struct{ Replicas []crdt.Replica }
)

func (Changes) isMessage()     {}
func (Imports) isMessage()     {}
func (Sums) isMessage()        {}
func (Write) isMessage()       {}
func (Written) isMessage()     {}
func (Read) isMessage()        {}
func (Found) isMessage()       {}
func (Digests) isMessage()     {}
func (Want) isMessage()        {}
func (Reconcile) isMessage()   {}
func (Pull) isMessage()        {}
func (Page) isMessage()        {}
func (Count) isMessage()       {}
func (Counted) isMessage()     {}
func (Prune) isMessage()       {}
func (WantRetired) isMessage() {}
func (Retired) isMessage()     {}

// Same reports whether two messages are one that goes to several nodes. If it can't tell cheaply, it
// returns false.
func Same(a, b Message) bool {
	switch a := a.(type) {
	case Write:
		b, ok := b.(Write)
		return ok && a.Request == b.Request
	case Changes:
		b, ok := b.(Changes)
		return ok && len(a.Items) > 0 && len(a.Items) == len(b.Items) && &a.Items[0] == &b.Items[0]
	}
	return false
}

// IsChange reports whether a message has changes of keys, not a question or an answer.
func IsChange(m Message) bool {
	switch m := m.(type) {
	case Changes:
		return len(m.Items) > 0
	case Imports, Write:
		return true
	}
	return false
}

// messageMax is the largest message in bytes; large messages are sent in parts.
const messageMax = 64 << 20

// RegisterTypes registers the messages.
func RegisterTypes(reg *codec.Registry) error {
	for _, err := range []error{
		codec.Register[Changes](reg, "troupe.ddata.Changes.v1", codec.PermissionMember, codec.MaxSize(messageMax)),
		codec.Register[Imports](reg, "troupe.ddata.Imports.v1", codec.PermissionMember, codec.MaxSize(messageMax)),
		codec.Register[Sums](reg, "troupe.ddata.Sums.v1", codec.PermissionMember, codec.MaxSize(messageMax)),
		codec.Register[Write](reg, "troupe.ddata.Write.v1", codec.PermissionMember, codec.MaxSize(messageMax)),
		codec.Register[Written](reg, "troupe.ddata.Written.v1", codec.PermissionMember),
		codec.Register[Read](reg, "troupe.ddata.Read.v1", codec.PermissionMember),
		codec.Register[Found](reg, "troupe.ddata.Found.v1", codec.PermissionMember, codec.MaxSize(messageMax)),
		codec.Register[Digests](reg, "troupe.ddata.Digests.v1", codec.PermissionMember, codec.MaxSize(messageMax)),
		codec.Register[Want](reg, "troupe.ddata.Want.v1", codec.PermissionMember, codec.MaxSize(messageMax)),
		codec.Register[Reconcile](reg, "troupe.ddata.Reconcile.v1", codec.PermissionMember, codec.MaxSize(messageMax)),
		codec.Register[Pull](reg, "troupe.ddata.Pull.v1", codec.PermissionMember),
		codec.Register[Page](reg, "troupe.ddata.Page.v1", codec.PermissionMember, codec.MaxSize(messageMax)),
		codec.Register[Count](reg, "troupe.ddata.Count.v1", codec.PermissionMember, codec.MaxSize(messageMax)),
		codec.Register[Counted](reg, "troupe.ddata.Counted.v1", codec.PermissionMember),
		codec.Register[Prune](reg, "troupe.ddata.Prune.v1", codec.PermissionMember),
		codec.Register[WantRetired](reg, "troupe.ddata.WantPast.v1", codec.PermissionMember),
		codec.Register[Retired](reg, "troupe.ddata.Past.v1", codec.PermissionMember, codec.MaxSize(messageMax)),
	} {
		if err != nil {
			return fmt.Errorf("register the messages of distributed data: %w", err)
		}
	}
	return nil
}

// optional is the byte before an optional field. A further optional field comes after the first.
const optional = 1

func hasOptional(r *wire.Reader) bool { return r.Len() > 0 && r.Byte() == optional }

func appendItems(b []byte, items []Item) []byte {
	b = wire.AppendUvarint(b, uint64(len(items)))
	for _, i := range items {
		b = i.append(b)
	}
	return b
}

func readItems(r *wire.Reader) []Item {
	var items []Item
	for range r.Count(3) {
		items = append(items, readItem(r))
	}
	return items
}

// AppendWire implements codec's encoding.
func (m Changes) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	b = appendItems(b, m.Items)
	if m.Hello != nil {
		b = appendReplicas(wire.AppendBool(wire.AppendUint64(append(b, optional), m.Hello.Settings), m.Hello.Ask), m.Hello.Replicas)
		if m.Hello.Reconciles {
			b = append(b, optional)
		}
	}
	return b, nil
}

// DecodeWire implements codec's decoding.
func (m *Changes) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	m.Items = readItems(r)
	if hasOptional(r) {
		m.Hello = &Hello{r.Uint64(), r.Bool(), readReplicas(r), hasOptional(r)}
	}
	return r.Err()
}

// AppendWire implements codec's encoding.
func (m Imports) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	return appendItems(b, m.Items), nil
}

// DecodeWire implements codec's decoding.
func (m *Imports) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	m.Items = readItems(r)
	return r.Err()
}

// AppendWire implements codec's encoding.
func (m Sums) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	b = wire.AppendUvarint(b, uint64(len(m.Sums)))
	for _, sum := range m.Sums {
		b = wire.AppendUint64(b, sum)
	}
	return b, nil
}

// DecodeWire implements codec's decoding.
func (m *Sums) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	for range r.Count(8) {
		m.Sums = append(m.Sums, r.Uint64())
	}
	if r.Err() == nil && len(m.Sums) == 0 {
		r.Fail("no parts")
	}
	return r.Err()
}

// AppendWire implements codec's encoding.
func (m Write) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	return appendItems(wire.AppendUvarint(b, m.Request), m.Items), nil
}

// DecodeWire implements codec's decoding.
func (m *Write) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	m.Request, m.Items = r.Uvarint(), readItems(r)
	return r.Err()
}

// AppendWire implements codec's encoding.
func (m Written) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	b = wire.AppendUvarint(wire.AppendUvarint(b, m.Request), uint64(len(m.Refused)))
	for _, x := range m.Refused {
		b = wire.AppendString(wire.AppendString(b, x.Key), x.Why)
	}
	if len(m.Survivors) > 0 {
		b = appendKeys(append(b, optional), m.Survivors)
	}
	return b, nil
}

// DecodeWire implements codec's decoding.
func (m *Written) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	m.Request = r.Uvarint()
	for range r.Count(2) {
		m.Refused = append(m.Refused, Refusal{r.String(), r.String()})
	}
	if hasOptional(r) {
		m.Survivors = readKeys(r)
	}
	return r.Err()
}

// AppendWire implements codec's encoding.
func (m Read) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	b = wire.AppendString(wire.AppendUvarint(b, m.Request), m.Key)
	if m.Fingerprint != 0 {
		b = wire.AppendUint64(append(b, optional), m.Fingerprint)
		if m.Window != 0 {
			b = append(b, optional, m.Window)
		}
	}
	return b, nil
}

// DecodeWire implements codec's decoding.
func (m *Read) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	m.Request, m.Key = r.Uvarint(), r.String()
	if hasOptional(r) {
		m.Fingerprint = r.Uint64()
		if hasOptional(r) {
			m.Window = r.Byte()
		}
	}
	return r.Err()
}

// AppendWire implements codec's encoding.
func (m Found) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	b = wire.AppendBool(wire.AppendUvarint(b, m.Request), m.Known)
	if m.Known {
		b = m.Item.append(b)
		if m.Fingerprint != 0 {
			b = wire.AppendUint64(append(b, optional), m.Fingerprint)
		}
	} else if m.Comparison != 0 {
		b = append(b, optional, byte(m.Comparison))
	}
	return b, nil
}

// DecodeWire implements codec's decoding.
func (m *Found) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	m.Request, m.Known = r.Uvarint(), r.Bool()
	if m.Known {
		m.Item = readItem(r)
		if hasOptional(r) {
			m.Fingerprint = r.Uint64()
		}
	} else if hasOptional(r) {
		m.Comparison = Comparison(r.Byte())
		if m.Comparison > Different {
			r.Fail("comparison %d", m.Comparison)
		}
	}
	return r.Err()
}

// AppendWire implements codec's encoding.
func (m Digests) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	b = wire.AppendUvarint(wire.AppendUvarint(b, uint64(m.Part)), uint64(m.Parts))
	b = wire.AppendUvarint(b, uint64(len(m.Keys)))
	for _, d := range m.Keys {
		b = wire.AppendUint64(wire.AppendString(b, d.Key), d.Sum)
	}
	if m.Sum != 0 {
		b = wire.AppendUint64(append(b, optional), m.Sum)
	}
	return b, nil
}

// DecodeWire implements codec's decoding.
func (m *Digests) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	m.Part, m.Parts = uint32(r.Uvarint()), uint32(r.Uvarint())
	if m.Part >= m.Parts {
		r.Fail("part %d of %d", m.Part, m.Parts)
	}
	for range r.Count(9) {
		m.Keys = append(m.Keys, Digest{r.String(), r.Uint64()})
	}
	if hasOptional(r) {
		m.Sum = r.Uint64()
	}
	return r.Err()
}

// AppendWire implements codec's encoding.
func (m Want) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	return appendKeys(b, m.Keys), nil
}

func appendKeys(b []byte, keys []string) []byte {
	b = wire.AppendUvarint(b, uint64(len(keys)))
	for _, key := range keys {
		b = wire.AppendString(b, key)
	}
	return b
}

func readKeys(r *wire.Reader) (keys []string) {
	for range r.Count(1) {
		keys = append(keys, r.String())
	}
	return keys
}

// DecodeWire implements codec's decoding.
func (m *Want) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	m.Keys = readKeys(r)
	return r.Err()
}

// AppendWire implements codec's encoding.
func (m Reconcile) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	return m.Summary.Append(append(wire.AppendString(wire.AppendString(b, m.Key), m.Type), m.Turn)), nil
}

// DecodeWire implements codec's decoding.
func (m *Reconcile) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	*m = Reconcile{r.String(), r.String(), r.Byte(), crdt.ReadSummary(r)}
	return r.Err()
}

// AppendWire implements codec's encoding.
func (m Pull) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	return wire.AppendString(b, m.After), nil
}

// DecodeWire implements codec's decoding.
func (m *Pull) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	m.After = r.String()
	return r.Err()
}

// AppendWire implements codec's encoding.
func (m Page) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	b = appendItems(wire.AppendBool(wire.AppendBool(b, m.More), m.New), m.Items)
	if len(m.Omitted) > 0 {
		b = appendKeys(append(b, optional), m.Omitted)
	}
	return b, nil
}

// DecodeWire implements codec's decoding.
func (m *Page) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	m.More, m.New, m.Items = r.Bool(), r.Bool(), readItems(r)
	if hasOptional(r) {
		m.Omitted = readKeys(r)
	}
	return r.Err()
}

func appendReplicas(b []byte, replicas []crdt.Replica) []byte {
	b = wire.AppendUvarint(b, uint64(len(replicas)))
	for _, r := range replicas {
		b = wire.AppendUint64(b, uint64(r))
	}
	return b
}

func readReplicas(r *wire.Reader) []crdt.Replica {
	var replicas []crdt.Replica
	for range r.Count(8) {
		replicas = append(replicas, crdt.Replica(r.Uint64()))
	}
	return replicas
}

// AppendWire implements codec's encoding.
func (m Count) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	return wire.AppendUint64(appendReplicas(b, m.Replicas), m.Members), nil
}

// DecodeWire implements codec's decoding.
func (m *Count) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	m.Replicas, m.Members = readReplicas(r), r.Uint64()
	return r.Err()
}

// AppendWire implements codec's encoding.
func (m Counted) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	return wire.AppendUint64(wire.AppendUint64(b, m.Set), m.Trace), nil
}

// DecodeWire implements codec's decoding.
func (m *Counted) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	m.Set, m.Trace = r.Uint64(), r.Uint64()
	return r.Err()
}

// AppendWire implements codec's encoding.
func (m Prune) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	return wire.AppendUint64(b, m.Set), nil
}

// DecodeWire implements codec's decoding.
func (m *Prune) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	m.Set = r.Uint64()
	return r.Err()
}

// AppendWire implements codec's encoding.
func (m WantRetired) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	return wire.AppendUint64(b, m.Set), nil
}

// DecodeWire implements codec's decoding.
func (m *WantRetired) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	m.Set = r.Uint64()
	return r.Err()
}

// AppendWire implements codec's encoding.
func (m Retired) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	return appendReplicas(b, m.Replicas), nil
}

// DecodeWire implements codec's decoding.
func (m *Retired) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	m.Replicas = readReplicas(r)
	return r.Err()
}
