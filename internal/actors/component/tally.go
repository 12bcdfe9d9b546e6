package component

import (
	"maps"
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
)

// Load holds the values by which hosts are compared when singletons are balanced across them.
type Load struct {
	// Instances is the number of balanced singletons that the host runs or has agreed to accept.
	Instances uint64
	// WasReady reports whether the host has been ready at least once.
	WasReady bool
}

// Relieves reports whether a singleton should move from a host with the load from to a host with
// the load l.
func (l Load) Relieves(from Load) bool {
	l.Instances++
	return l.IsBetter(from)
}

// IsBetter reports whether a host with the load l is a better place for a singleton than one with
// the load other.
func (l Load) IsBetter(other Load) bool {
	if l.WasReady != other.WasReady {
		return l.WasReady
	}
	return l.Instances < other.Instances
}

// Tally tracks which singletons are balanced across hosts, and which of them run on this node. It
// is safe for concurrent use.
//
// Package singleton moves an instance whenever that makes the counts of the hosts more even:
//
//   - A node gives away one instance at a time, and counts an incoming instance as soon as it has
//     agreed to accept it. So rebalancing doesn't overshoot, and stops when no two hosts differ by
//     more than one instance.
//   - No instance moves from a node that has been ready to a node that hasn't.
type Tally struct {
	mu      sync.Mutex
	spread  map[string]bool
	running map[string]bool
	// expected holds the singletons that this node has agreed to accept, each with the time at
	// which that agreement expires.
	expected map[string]time.Time
	moving   map[actor.PID]bool // whether each singleton manager's instance is moving away

	giver      string // the one singleton that may now look for another host
	giverUntil time.Time
}

// TallyOf returns the tally of a system.
func TallyOf(sys *actor.System) *Tally {
	t, err := actor.Extension(sys, func(*actor.System) (*Tally, error) { return newTally(), nil })
	if err != nil { // timed out while another goroutine was creating the extension
		return newTally()
	}
	return t
}

func newTally() *Tally {
	return &Tally{spread: map[string]bool{}, running: map[string]bool{}, expected: map[string]time.Time{}, moving: map[actor.PID]bool{}}
}

// Add marks the named singleton as one that is balanced across hosts. Call it before the singleton
// starts.
func (t *Tally) Add(name string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.spread[name] = true
}

// Has reports whether the named singleton is balanced across hosts.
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

// Instances returns the number of balanced singletons that this node runs or has agreed to accept.
func (t *Tally) Instances(now time.Time) uint64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.instances(now)
}

func (t *Tally) instances(now time.Time) uint64 {
	maps.DeleteFunc(t.expected, func(_ string, until time.Time) bool { return !now.Before(until) })
	return uint64(len(t.running) + len(t.expected))
}

// expectFor is how long a node counts a singleton that it has agreed to accept but that hasn't
// arrived. It exceeds the time that the old instance is given to stop.
const expectFor = 20 * time.Second

// Expect decides whether this node accepts the named singleton from a host with the load from. It
// agrees if the move improves the balance, and then counts the singleton at once. wasReady
// specifies whether this node has been ready.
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

// TakeTurn gives the named singleton the exclusive right on this node to look for another host, for
// at most limit. It returns false if a singleton already has that right.
func (t *Tally) TakeTurn(now time.Time, name string, limit time.Duration) (taken bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.giver != "" && now.Before(t.giverUntil) {
		return false
	}
	t.giver, t.giverUntil = name, now.Add(limit)
	return true
}

// EndTurn gives up the right to look for another host that [Tally.TakeTurn] has granted to the
// named singleton.
func (t *Tally) EndTurn(name string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.giver == name {
		t.giver = ""
	}
}

// SetMoving records whether the singleton instance under manager is stopping in order to move to
// another host.
func (t *Tally) SetMoving(manager actor.PID, moves bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.moving[manager] = moves
}

// IsMoving reports whether manager supervises a singleton instance that is stopping in order to
// move to another host. Such a manager forwards messages to the next instance.
func (t *Tally) IsMoving(manager actor.PID) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.moving[manager]
}
