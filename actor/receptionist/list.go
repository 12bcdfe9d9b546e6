package receptionist

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/receptionist/directory"
)

// servicePrefix is the prefix of service keys in the messages to the receptionist.
const servicePrefix = string(directory.Service) + " "

// Registration lists the actors that are registered under one key.
type Registration struct {
	// Key is the name of the service and the Go type of its messages, with a space between them.
	Key string
	// Refs are the registered actors.
	Refs []actor.PID
}

// Services returns one page of the services that have registered actors, sorted by key. The page
// has at most limit entries, whose keys are all greater than after. Services is meant for
// operators; programs use [ServiceKey.Find]. It doesn't start a receptionist, and blocks like
// [actor.Ask].
func Services(ctx context.Context, s *actor.System, after string, limit int) ([]Registration, error) {
	pid, err := Started(s)
	if err != nil || pid.IsZero() {
		return nil, err
	}
	page, err := actor.AskAs[[]Registration](ctx, pid, any(ListKeys{Prefix: servicePrefix, After: after, Limit: limit}))
	if err != nil {
		return nil, fmt.Errorf("list the services: %w", err)
	}
	return page, nil
}

// Page selects from keys the page that l requests: at most l.Limit distinct keys that begin with
// l.Prefix and sort after l.Prefix+l.After, in order. It modifies keys in place.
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
	started, err := startedOn(s)
	if err != nil {
		return actor.PID{}, err
	}
	if pid := started.pid.Load(); pid != nil {
		return *pid, nil
	}
	return actor.PID{}, nil
}

// started is the system extension that records the receptionist's PID. pid is nil until the system
// has a receptionist.
type started struct{ pid atomic.Pointer[actor.PID] }

func startedOn(s *actor.System) (*started, error) {
	return actor.Extension(s, func(*actor.System) (*started, error) { return &started{}, nil })
}

func setStarted(s *actor.System, pid actor.PID) error {
	started, err := startedOn(s)
	if err == nil {
		started.pid.Store(&pid)
	}
	return err
}
