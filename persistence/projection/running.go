package projection

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/component"
)

// Instance is a projection that runs on this node.
type Instance struct {
	// Name is the name of the projection, see [Config.Name].
	Name string
	// Ref is the ref of the projection's actor.
	Ref actor.Ref[Command]
	// Status is the status that the projection last published. It may be slightly out of date; send
	// [GetStatus] for the current one.
	Status Status
}

// instances tracks the names that an actor system's projections have reserved in their progress
// stores, in order to detect two projections with the same name.
type instances struct {
	mu           sync.Mutex
	reservations []*reservation
}

// reservation records that a projection instance on this node uses a name in a progress store.
type reservation struct {
	key   nameKey
	path  string
	ended *actor.Latch // opens when the actor has stopped and its handler has returned
}

// nameKey identifies a progress record that only one instance on a node may use at a time. It
// includes the epoch, because fencing already separates instances with different epochs.
type nameKey struct {
	store any // comparable value that identifies the progress store
	name  string
	epoch actor.Epoch
}

// inUseError reports that another instance on this node uses the same projection name in the same
// progress store.
type inUseError struct{ by *reservation }

func (e inUseError) Error() string {
	return fmt.Sprintf("its name is in use by %s, which stores its progress in the same place; give each projection a name of its own, "+
		"or wait until the handler of that instance has returned if it has stopped", e.by.path)
}

// hold reserves h.key until h.ended opens. It returns an [inUseError] if another running instance
// has reserved the same key.
func (i *instances) hold(h *reservation) error {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.reservations = slices.DeleteFunc(i.reservations, func(o *reservation) bool { return o.ended.IsOpen() })
	switch at := slices.IndexFunc(i.reservations, func(o *reservation) bool { return o.key == h.key }); {
	case at < 0:
		i.reservations = append(i.reservations, h)
	case i.reservations[at].ended != h.ended:
		return inUseError{i.reservations[at]}
	}
	return nil
}

type entry struct {
	Instance
	lag lag
}

// lag holds the data from which any goroutine can compute Status.Behind without asking the
// projection's actor.
type lag struct {
	since time.Time // timestamp of the oldest unhandled event; zero if none
	task  *task     // the projection's running task, or nil
}

// in returns s with Behind computed for the time now.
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

// Running returns the projections that run on sys, sorted by name. It reads their last published
// statuses instead of asking the actors, so it doesn't block.
func Running(sys *actor.System) []Instance {
	now := sys.Clock().Now()
	entries := component.All[entry](sys)
	all := make([]Instance, len(entries))
	for n, one := range entries {
		one.Status = one.lag.in(one.Status, now)
		all[n] = one.Instance
	}
	return all
}

// Stopped returns an error that names the projections of sys that are waiting for an operator (see
// [Status.Stopped]), or nil if there are none. It doesn't block, so a program can use it as a
// health check.
func Stopped(sys *actor.System) error {
	var errs []error
	for _, one := range Running(sys) {
		if one.Status.Stopped {
			errs = append(errs, fmt.Errorf("projection %s %s", one.Name, one.Status.Trouble))
		}
	}
	return errors.Join(errs...)
}

// registryKey returns an instance's key in the registry of running projections. Keys sort by name,
// and include the PID to distinguish instances with the same name.
func registryKey(name string, self actor.PID) string { return name + "\x00" + self.String() }
