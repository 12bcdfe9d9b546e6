package actor

import (
	"fmt"
	"reflect"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/internal/base/concurrent"
	"github.com/troupe-go/troupe/internal/failure/callback"
)

// extensions holds the values that [Extension] has created for a system, one per type. Reading
// takes no lock, because some extensions are looked up for each request.
type extensions struct {
	byType concurrent.Map // maps each extension's reflect.Type to its *extension
}

type extension struct {
	ready Latch
	// made is set once the creation of the extension has succeeded or failed. It lets readers use
	// the result without taking a lock.
	made  atomic.Bool
	value any
	err   error
}

// extensionWait is how long to wait for an extension that another goroutine is creating.
const extensionWait = 20 * time.Second

// Extension returns the system's only value of type T. Use it instead of a package
// variable, with a type of your own.
//
// The first call makes the value with create. Concurrent calls wait for it, and later
// calls return the same value. An error or panic of create is remembered and returned to
// all callers. An extension may use other extensions, but a cycle ends in [ErrTimeout].
func Extension[T any](s *System, create func(*System) (T, error)) (T, error) {
	key := reflect.TypeFor[T]()
	e, mine := s.extensions.entry(key)
	if mine {
		// Overwritten unless create calls runtime.Goexit.
		e.err = fmt.Errorf("extension %v: %w", key, callback.ErrGoexit)
		defer e.finish()
		v, err := contained(func() (T, error) { return create(s) })
		e.value, e.err = v, nil
		if err != nil {
			e.err = fmt.Errorf("extension %v: %w", key, err)
		}
		return v, e.err
	}
	var none T
	if !e.made.Load() && !e.await(s) {
		return none, fmt.Errorf("extension %v: %w: it is still being made; do extensions need each other?", key, timedOut(extensionWait))
	}
	if e.err != nil {
		return none, e.err
	}
	v, _ := e.value.(T) // T may be an interface, and its value nil
	return v, nil
}

// finish publishes the value or the error.
func (e *extension) finish() {
	e.made.Store(true)
	e.ready.Open()
}

// await waits until another goroutine has made the extension, and reports whether that happened in
// time.
func (e *extension) await(s *System) bool {
	var over Latch
	e.ready.Notify(func() { over.Open() })
	timer := s.clock.AfterFunc(extensionWait, func() { over.Open() })
	s.exec.Wait(&over)
	timer.Stop()
	return e.made.Load()
}

// find returns the entry for the key, or nil.
func (x *extensions) find(key reflect.Type) *extension {
	found, _ := x.byType.Load(key)
	e, _ := found.(*extension)
	return e
}

// entry returns the entry for the key, and whether the caller has to create its value.
func (x *extensions) entry(key reflect.Type) (e *extension, mine bool) {
	if e := x.find(key); e != nil {
		return e, false
	}
	stored, loaded := x.byType.LoadOrStore(key, &extension{})
	return stored.(*extension), !loaded
}
