package ddata

import (
	"fmt"
	"iter"
	"reflect"
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/ddata/internal/crdt"
)

// Nodes replicate elements as bytes, so a node may hold elements that another version of the
// program has written and that it can't decode. Such an element must not be mistaken for a missing
// one, or the program would replace it. The methods that read elements return no error, so the code
// in this file reports the failure in other ways.

// decode decodes an element that the program is reading. If that fails, it reports the failure to
// the log and to the update in progress.
func decode[E any](v untyped, text string) (element E, ok bool) {
	element, err := tryDecode[E](v, text)
	if err != nil {
		_ = v.undecodable(reflect.TypeFor[E](), err)
	}
	return element, err == nil
}

// decodeAll returns the error of the first of texts that can't be decoded as an E, and reports it
// as [decode] does.
func decodeAll[E any](v untyped, texts iter.Seq[string]) error {
	for text := range texts {
		if _, err := tryDecode[E](v, text); err != nil {
			return v.undecodable(reflect.TypeFor[E](), err)
		}
	}
	return nil
}

// undecodable reports that an element of v can't be decoded as a t, and returns the error for the
// program.
func (v *untyped) undecodable(t reflect.Type, cause error) error {
	// The cause isn't wrapped, because the errors of codec would blame the caller's request.
	err := fmt.Errorf("a stored value can't be decoded as %v: %v; another version of the program may have written it, "+
		"so run a version that can read it, or replace it without reading it", t, cause)
	if v.env == nil {
		return err
	}
	if v.env.update != nil {
		v.env.update.undecodable.CompareAndSwap(nil, &err)
	}
	if sys, ok := v.env.scope.System.(*actor.System); ok && isLogDue(sys, t) {
		sys.Log().Error().Err(err).Str("key", v.key).Msg("distributed data holds a value that this node can't decode")
	}
	return err
}

// undecodableLogEvery is the minimum time between two log lines about the same type of element.
const undecodableLogEvery = time.Minute

// undecodableLog records when a system last logged an undecodable element of each type.
type undecodableLog struct {
	mu   sync.Mutex
	last map[reflect.Type]time.Time
}

func isLogDue(sys *actor.System, t reflect.Type) bool {
	l, err := actor.Extension(sys, func(*actor.System) (*undecodableLog, error) {
		return &undecodableLog{last: map[reflect.Type]time.Time{}}, nil
	})
	return err != nil || l.take(t, sys.Clock().Now())
}

func (l *undecodableLog) take(t reflect.Type, now time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if last, logged := l.last[t]; logged && now.Sub(last) < undecodableLogEvery {
		return false
	}
	l.last[t] = now
	return true
}

// modified calls modify, the function of an update, with value. It returns the result, whose err is
// set if modify has read an element that can't be decoded. Whatever modify has concluded from that
// element's absence would be wrong.
func modified[T Type[T]](value T, modify func(T) T) untyped {
	if value.kind() == crdt.KindCounter { // a counter has no elements
		return modify(value).unwrap()
	}
	arg := value.unwrap()
	u := &updateEnv{env: *arg.env}
	u.update, arg.env = u, &u.env
	v := modify(value.wrap(arg)).unwrap()
	if err := u.undecodable.Load(); err != nil {
		v.err = *err
	}
	return v
}

// singleValue is implemented by the types that hold one value instead of a collection. If that value
// can't be decoded, nothing is left to read, so the read of the key fails.
type singleValue interface {
	// needsCheck reports whether some version of the program could write an undecodable value.
	needsCheck() bool
	// errSince is like Err, but may skip what it shares with checked, a version without errors.
	errSince(checked crdt.Value) error
}
