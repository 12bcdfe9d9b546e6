package testkit

import (
	"fmt"
	"reflect"
	"sync"
	"testing"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/actors/mistake"
)

// roundTrip encodes and decodes every message of a system, as if it went to another node.
type roundTrip struct {
	t     testing.TB
	sys   func() *actor.System
	local map[reflect.Type]bool

	mu       sync.Mutex
	reported map[reflect.Type]bool
}

func newRoundTrip(t testing.TB, sys func() *actor.System, local []any) *roundTrip {
	r := &roundTrip{t: t, sys: sys, local: map[reflect.Type]bool{}, reported: map[reflect.Type]bool{}}
	for _, v := range local {
		r.local[reflect.TypeOf(v)] = true
	}
	return r
}

func (r *roundTrip) send(s access.Sending) (any, error) {
	sys, typ := r.sys(), reflect.TypeOf(s.Message)
	if sys == nil || typ == nil || r.local[typ] {
		return s.Message, nil
	}
	if _, err := sys.Registry().OfType(typ); err != nil && mistake.IsOwnType(typ) {
		return s.Message, nil
	}
	msg, err := encodeAndDecode(sys, s.Message)
	if err != nil {
		r.report(typ, s.To, err)
		return s.Message, nil
	}
	return msg, nil
}

// report fails the test because a message of type typ couldn't be encoded or decoded. Each type is
// reported only once.
func (r *roundTrip) report(typ reflect.Type, to actor.PID, err error) {
	r.mu.Lock()
	again := r.reported[typ]
	r.reported[typ] = true
	r.mu.Unlock()
	if !again {
		r.t.Errorf("a %v, sent to %v, can't go to another node: %v; "+
			"register it with codec.Register[%v](registry, \"a.name.that.stays\"), or name it in Config.Local if it never leaves the process",
			typ, to, err, typ)
	}
}

// unsendable is called when the system finds that typ can't be sent to another node. It fails the
// test, unless [Config.Local] lists the type.
func (r *roundTrip) unsendable(typ reflect.Type, err error) {
	if !r.local[typ] {
		r.t.Errorf("%v", err)
	}
}

// encodeAndDecode returns msg as another node would receive it.
func encodeAndDecode(sys *actor.System, msg any) (any, error) {
	t, err := sys.Registry().Of(msg)
	if err != nil {
		return nil, err
	}
	scope := sys.Scope()
	body, err := t.Append(scope, nil, msg)
	if err != nil {
		return nil, err
	}
	return t.Decode(scope, body)
}

// RoundTrip encodes and decodes msg with the registry of sys, as on the way to another
// node. It fails the test if the result doesn't equal msg, and returns it.
func RoundTrip[T any](t testing.TB, sys *actor.System, msg T) T {
	t.Helper()
	v, err := encodeAndDecode(sys, msg)
	if err != nil {
		t.Fatalf("a %T can't go to another node: %v", msg, err)
	}
	got, ok := v.(T)
	if !ok || !reflect.DeepEqual(got, msg) {
		t.Fatalf("what arrives is %s, not %s%s", show(v), show(msg), unexported(reflect.TypeOf(msg)))
	}
	return got
}

// unexported returns a hint for the failure message if typ is a struct with an unexported field,
// and "" otherwise. Such fields are the most common reason why a decoded message differs from the
// original.
func unexported(typ reflect.Type) string {
	if typ.Kind() != reflect.Struct {
		return ""
	}
	for f := range typ.Fields() {
		if !f.IsExported() {
			return fmt.Sprintf("; fields that aren't exported, such as %s, are lost unless the type encodes itself", f.Name)
		}
	}
	return ""
}
