package wiretest

import (
	"bytes"
	"encoding/hex"
	"reflect"
	"slices"
	"testing"

	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/testing/bound"
)

// Message is a test case: a wire name, a message value, and the expected encoding in hexadecimal.
// It is an alias so that test tables can omit the field names.
type Message = struct {
	Name  string
	Value any
	Bytes string
}

// Pinned checks that each message encodes to its expected wire name and bytes. It also checks that
// the message decodes correctly with trailing bytes, as if a newer version had appended fields.
func Pinned(t *testing.T, s codec.Scope, messages []Message) {
	t.Helper()
	pinned(t, s, messages, "fields of a newer version")
}

// Exact is like [Pinned], but appends no trailing bytes. Use it for messages whose format can't be
// extended.
func Exact(t *testing.T, s codec.Scope, messages []Message) {
	t.Helper()
	pinned(t, s, messages, "")
}

func pinned(t *testing.T, s codec.Scope, messages []Message, more string) {
	t.Helper()
	for _, m := range messages {
		name, b, err := s.Registry.Encode(s, nil, m.Value)
		if err != nil || name != m.Name || hex.EncodeToString(b) != m.Bytes {
			t.Fatalf("%s is written as %s %x (%v), want %s", m.Name, name, b, err, m.Bytes)
		}
		back, err := s.Registry.Decode(s, name, append(b[:len(b):len(b)], more...))
		if err != nil || !reflect.DeepEqual(back, m.Value) {
			t.Fatalf("%s is read as %+v (%v), want %+v", m.Name, back, err, m.Value)
		}
	}
}

// Fuzz fuzzes the decoders of s, with messages as the seed corpus. Each input must either be
// rejected or decode to a message that survives a round trip. Decoding must stay within the memory
// limit of [bound.Allocation].
func Fuzz(f *testing.F, s codec.Scope, messages []Message) {
	for _, m := range messages {
		b, err := hex.DecodeString(m.Bytes)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(m.Name, b)
	}
	f.Fuzz(func(t *testing.T, name string, b []byte) {
		if _, err := s.Registry.Named(name); err != nil {
			return
		}
		var msg any
		var err error
		bound.Allocation(t, len(b), func() { msg, err = s.Registry.Decode(s, name, b) })
		if err != nil {
			return
		}
		_, again, err := s.Registry.Encode(s, nil, msg)
		if err != nil {
			t.Fatal(err)
		}
		if back, err := s.Registry.Decode(s, name, again); err != nil || !reflect.DeepEqual(back, msg) && !encodesAs(s, back, again) {
			t.Fatalf("%s is read as %+v (%v), then as %+v", name, msg, err, back)
		}
	})
}

// encodesAs reports whether msg encodes to b. Fuzz needs this comparison for messages that contain
// a NaN, which reflect.DeepEqual doesn't consider equal to their copies.
func encodesAs(s codec.Scope, msg any, b []byte) bool {
	_, again, err := s.Registry.Encode(s, nil, msg)
	return err == nil && bytes.Equal(again, b)
}

// Complete checks that messages contains every type that register adds to a registry.
func Complete(t *testing.T, register func(*codec.Registry) error, messages []Message) {
	t.Helper()
	basic, all := codec.NewRegistry(), codec.NewRegistry()
	if err := register(all); err != nil {
		t.Fatal(err)
	}
	for _, name := range all.Names() {
		if _, err := basic.Named(name); err != nil && !slices.ContainsFunc(messages, func(m Message) bool { return m.Name == name }) {
			t.Errorf("%s has no golden bytes", name)
		}
	}
}
