package spread

import (
	"maps"
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
)

// Load describes a host.
type Load struct {
	// Instances counts the instances that the host runs or expects.
	Instances uint64
	// WasReady says that the host has been ready.
	WasReady bool
}

// Relieves reports whether an instance should move from another host to this host.
func (l Load) Relieves(from Load) bool {
	l.Instances++
	return l.IsBetter(from)
}

// IsBetter reports whether this host is preferred to another host.
func (l Load) IsBetter(other Load) bool {
	if l.WasReady != other.WasReady {
		return l.WasReady
	}
	return l.Instances < other.Instances
}

// Tally has the spread singletons of a system, by name. It is safe for concurrent use.
type Tally struct {
	mu       sync.Mutex
	spread   map[string]bool
	running  map[string]bool
	expected map[string]time.Time // until when
	moving   map[actor.PID]bool   // by manager

	giver      string // the singleton whose turn it is to look for a host
	giverUntil time.Time
}

// Of returns the tally of a system.
func Of(sys *actor.System) *Tally {
	t, err := actor.Extension(sys, func(*actor.System) (*Tally, error) { return newTally(), nil })
	if err != nil { // the system has ended
		return newTally()
	}
	return t
}

func newTally() *Tally {
	return &Tally{spread: map[string]bool{}, running: map[string]bool{}, expected: map[string]time.Time{}, moving: map[actor.PID]bool{}}
}

// Add makes a singleton spread. Call it before the singleton starts.
func (t *Tally) Add(name string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.spread[name] = true
}

// Has reports whether a singleton is spread.
func (t *Tally) Has(name string) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.spread[name]
}

// SetRunning records whether the instance of a singleton belongs to this node.
func (t *Tally) SetRunning(name string, runs bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.running, name)
	if runs {
		t.running[name] = true
		delete(t.expected, name)
	}
}

// Instances returns how many instances this node runs or expects.
func (t *Tally) Instances(now time.Time) uint64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.instances(now)
}

func (t *Tally) instances(now time.Time) uint64 {
	maps.DeleteFunc(t.expected, func(_ string, until time.Time) bool { return !now.Before(until) })
	return uint64(len(t.running) + len(t.expected))
}

// expectFor is how long a node counts an instance that hasn't arrived. It exceeds the time that an instance has to stop.
const expectFor = 20 * time.Second

// Expect agrees to take an instance, if that relieves its host.
func (t *Tally) Expect(now time.Time, name string, wasReady bool, from Load) (agreed bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.expected, name)
	agreed = Load{Instances: t.instances(now), WasReady: wasReady}.Relieves(from)
	if agreed {
		t.expected[name] = now.Add(expectFor)
	}
	return agreed
}

// TakeTurn lets a singleton look for another host for a limited time, unless another singleton does so.
func (t *Tally) TakeTurn(now time.Time, name string, limit time.Duration) (taken bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.giver != "" && now.Before(t.giverUntil) {
		return false
	}
	t.giver, t.giverUntil = name, now.Add(limit)
	return true
}

// EndTurn ends the turn of a singleton.
func (t *Tally) EndTurn(name string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.giver == name {
		t.giver = ""
	}
}

// SetMoving records whether the instance of a manager stops in order to move.
func (t *Tally) SetMoving(manager actor.PID, moves bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.moving[manager] = moves
}

// IsMoving reports whether an actor is the manager of an instance that stops in order to move. The manager passes
// messages on to the next instance.
func (t *Tally) IsMoving(manager actor.PID) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.moving[manager]
}
