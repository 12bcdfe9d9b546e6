package projection

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/local/started"
)

// Instance is a projection that runs on this node.
type Instance struct {
	// Name is the name of the projection, see [Config.Name].
	Name string
	// Ref leads to its actor.
	Ref actor.Ref[Command]
	// Status is its latest status. The actor may be a little further; ask it with
	// [GetStatus] if that matters.
	Status Status
}

// instances are the projections of a system that use a name in a store of progress.
type instances struct {
	mu      sync.Mutex
	holders []*holder
}

// holder is an instance that uses a name in a store of progress.
type holder struct {
	key   nameKey
	path  string
	ended *actor.Latch // opens when the actor has stopped and its handler has returned
}

// nameKey is what only one instance may use at a time. Instances with different epochs are left to fencing.
type nameKey struct {
	store any // a comparable value that stands for the store
	name  string
	epoch actor.Epoch
}

// inUseError says that another instance on this node has the name.
type inUseError struct{ by *holder }

func (e inUseError) Error() string {
	return fmt.Sprintf("its name is in use by %s, which stores its progress in the same place; give each projection a name of its own, "+
		"or wait until the handler of that instance has returned if it has stopped", e.by.path)
}

// hold reserves a name until h has ended.
func (i *instances) hold(h *holder) error {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.holders = slices.DeleteFunc(i.holders, func(o *holder) bool { return o.ended.IsOpen() })
	switch at := slices.IndexFunc(i.holders, func(o *holder) bool { return o.key == h.key }); {
	case at < 0:
		i.holders = append(i.holders, h)
	case i.holders[at].ended != h.ended:
		return inUseError{i.holders[at]}
	}
	return nil
}

type entry struct {
	Instance
	lag lag
}

// lag is what it takes to tell how far a projection is behind, at any time and outside its turns.
type lag struct {
	since time.Time // of the oldest event that isn't handled; zero: there is none
	task  *task     // nil: none is running
}

// in returns s with the lag at a time.
func (l lag) in(s Status, now time.Time) Status {
	since := l.since
	if l.task != nil {
		if b := l.task.batch.Load(); b != nil && b.stored > 0 {
			since = b.first
		}
	}
	s.Behind = 0
	if !since.IsZero() {
		s.Behind = max(0, now.Sub(since))
	}
	return s
}

func instancesOn(sys *actor.System) *instances {
	i, err := actor.Extension(sys, func(*actor.System) (*instances, error) { return &instances{}, nil })
	if err != nil { // the system didn't answer in time: only the check for a name in use is skipped
		return &instances{}
	}
	return i
}

// Running returns the projections that run on a system, sorted by name. It doesn't ask them,
// so it doesn't block.
func Running(sys *actor.System) []Instance {
	now := sys.Clock().Now()
	entries := started.All[entry](sys)
	all := make([]Instance, len(entries))
	for n, one := range entries {
		one.Status = one.lag.in(one.Status, now)
		all[n] = one.Instance
	}
	return all
}

// Stopped returns an error that names the projections of a system which wait for an operator,
// see [Status.Stopped]; nil if none has. It doesn't block. A program can make it one of the health
// checks of its node.
func Stopped(sys *actor.System) error {
	var errs []error
	for _, one := range Running(sys) {
		if one.Status.Stopped {
			errs = append(errs, fmt.Errorf("projection %s %s", one.Name, one.Status.Trouble))
		}
	}
	return errors.Join(errs...)
}

// registryKey sorts by name, and keeps apart the instances that have the same name.
func registryKey(name string, self actor.PID) string { return name + "\x00" + self.String() }
