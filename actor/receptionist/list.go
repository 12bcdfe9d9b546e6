package receptionist

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/troupe-go/troupe/actor"
)

// servicePrefix begins the keys of services in messages to the receptionist.
const servicePrefix = "service "

// Registration is what is registered under a key.
type Registration struct {
	// Key is the name of the service and the Go type of its messages, with a space between them.
	Key string
	// Refs are the registered actors.
	Refs []actor.PID
}

// Services returns services with registered actors, sorted by key: those that come after the
// key after, limit at most. It is for operators: programs use [ServiceKey.Find]. It doesn't
// start a receptionist, and blocks like [actor.Ask].
func Services(ctx context.Context, s *actor.System, after string, limit int) ([]Registration, error) {
	desk, err := Started(s)
	if err != nil || desk.IsZero() {
		return nil, err
	}
	page, err := actor.AskAs[[]Registration](ctx, desk, any(ListKeys{Prefix: servicePrefix, After: after, Limit: limit}))
	if err != nil {
		return nil, fmt.Errorf("list the services: %w", err)
	}
	return page, nil
}

// Page returns those of keys that the message asks for.
func (l ListKeys) Page(keys []string) []string {
	after := l.Prefix + l.After
	keys = slices.DeleteFunc(keys, func(key string) bool { return !strings.HasPrefix(key, l.Prefix) || key <= after })
	slices.Sort(keys)
	keys = slices.Compact(keys)
	return keys[:min(len(keys), max(l.Limit, 0))]
}

// Started returns the ref of the system's receptionist, or the zero PID if it has none yet. Unlike
// [Ref], it starts none, so the program can still choose another one with [Replace].
//
// Started is for Troupe's own packages. It keeps working, but programs don't need it.
func Started(s *actor.System) (actor.PID, error) {
	o, err := openOn(s)
	if err != nil {
		return actor.PID{}, err
	}
	if desk := o.desk.Load(); desk != nil {
		return *desk, nil
	}
	return actor.PID{}, nil
}

// open has the system's receptionist, if there is one.
type open struct{ desk atomic.Pointer[actor.PID] }

func openOn(s *actor.System) (*open, error) {
	return actor.Extension(s, func(*actor.System) (*open, error) { return &open{}, nil })
}

// opened notes the receptionist of a system.
func opened(s *actor.System, desk actor.PID) error {
	o, err := openOn(s)
	if err == nil {
		o.desk.Store(&desk)
	}
	return err
}
