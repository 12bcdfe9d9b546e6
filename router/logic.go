package router

import (
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/access"
)

// Logic decides which routees get a message: [RoundRobin], [Random], [Weighted],
// [SmallestMailbox], [ConsistentHash], [Rendezvous], [FanOut], [ScatterGather],
// [TailChopping], [Balancing], or your own as [Custom]. A Logic is a value without state,
// so several routers can share it.
type Logic interface {
	// check returns an error for invalid settings.
	check(pool bool) error
	// newPicker returns a picker for routees, which must not be empty. before is the previous
	// picker, or nil.
	newPicker(routees []actor.PID, before Picker, random *rand.Rand) Picker
}

// Picker chooses among a fixed list of routees.
type Picker interface {
	// Pick returns the index of the routee that gets msg. Any number out of range makes the
	// message a dead letter. Pick runs on the sender's goroutine, so it must not block and
	// must be safe for concurrent use.
	Pick(msg any) int
}

// dispatch specifies how a router delivers messages to its routees.
type dispatch uint8

const (
	toOne  dispatch = iota // the sender's goroutine sends to the picked routee
	toAll                  // the sender's goroutine sends to all routees
	asking                 // a session actor asks the routees on behalf of the sender
	queued                 // the next free routee takes the message from a shared queue
	pulled                 // a dispatcher sends the message to a pool with a free routee
)

func dispatchOf(l Logic) dispatch {
	switch l.(type) {
	case FanOut:
		return toAll
	case ScatterGather, TailChopping:
		return asking
	case Balancing:
		return queued
	}
	return toOne
}

// RoundRobin sends to each routee in turn. When the routees change, it continues from the
// same position.
type RoundRobin struct{}

func (RoundRobin) check(bool) error { return nil }

func (RoundRobin) newPicker(routees []actor.PID, before Picker, _ *rand.Rand) Picker {
	p := &roundRobin{routees: routees}
	if old, ok := before.(*roundRobin); ok {
		p.next.Store(old.position(routees))
	}
	return p
}

type roundRobin struct {
	routees []actor.PID
	next    atomic.Uint64
}

func (p *roundRobin) Pick(any) int { return int((p.next.Add(1) - 1) % uint64(len(p.routees))) }

// position returns the index at which the round robin continues after the set of routees has
// changed. routees is the new list. The rotation continues with the routee that was due next or, if
// that one was removed, with its nearest remaining successor.
func (p *roundRobin) position(routees []actor.PID) uint64 {
	first := int(p.next.Load() % uint64(len(p.routees)))
	index := make(map[actor.PID]int, len(routees))
	for i, r := range routees {
		index[r] = i
	}
	for i := range p.routees {
		if at, ok := index[p.routees[(first+i)%len(p.routees)]]; ok {
			return uint64(at)
		}
	}
	return 0
}

// Random sends each message to a random routee. All are equally likely.
type Random struct{}

func (Random) check(bool) error { return nil }

func (Random) newPicker(routees []actor.PID, _ Picker, random *rand.Rand) Picker {
	return randomPicker{len(routees), random}
}

type randomPicker struct {
	n      int
	random *rand.Rand
}

func (p randomPicker) Pick(any) int { return p.random.IntN(p.n) }

// SmallestMailbox sends each message to the routee with the fewest messages, including the
// one that it is handling. The mailboxes of routees on other nodes can't be seen; such
// routees get messages only if there are no local ones. The cost of a message grows with
// the number of routees.
type SmallestMailbox struct{}

func (SmallestMailbox) check(bool) error { return nil }

func (SmallestMailbox) newPicker(routees []actor.PID, _ Picker, random *rand.Rand) Picker {
	return smallest{
		n: len(routees), random: random,
		load: func(i int) Load { return loadOf(routees[i]) },
	}
}

// Load describes how busy a routee is.
type Load struct {
	// Waiting is the number of messages in the routee's mailbox, apart from one that it is about to
	// handle.
	Waiting int
	// Busy reports whether the routee is handling a message, or is about to.
	Busy bool
	// Known is false if the routee's mailbox can't be inspected, for example because it is on
	// another node.
	Known bool
}

func loadOf(routee actor.PID) Load {
	waiting, busy, ok := routee.Pending()
	if busy && waiting > 0 && !access.System(routee.System()).Refs.IsHandling(routee) {
		waiting-- // Busy already stands for the message that the routee is about to handle
	}
	return Load{waiting, busy, ok}
}

type smallest struct {
	n      int
	load   func(i int) Load
	random *rand.Rand
}

// Pick returns the index of the first routee with the fewest messages, or a random index if no
// routee's load is known.
func (p smallest) Pick(any) int {
	if best, known := leastLoaded(p.n, p.load); known {
		return best
	}
	return p.random.IntN(p.n)
}

// leastLoaded returns the first of n routees that has the fewest messages, or 0 and false if no
// load is known.
func leastLoaded(n int, load func(i int) Load) (best int, known bool) {
	least := math.MaxInt
	for i := 0; i < n && least > 0; i++ {
		l := load(i)
		score := l.Waiting
		if l.Busy {
			score++
		}
		if l.Known && score < least {
			best, least, known = i, score, true
		}
	}
	return best, known
}

// FanOut sends each message to all routees. An ask returns the first answer.
type FanOut struct{}

func (FanOut) check(bool) error { return nil }

func (FanOut) newPicker([]actor.PID, Picker, *rand.Rand) Picker { return nil }

// Custom is a user-defined [Logic]. The router calls the function whenever the routees have
// changed, with at least one routee, and uses the returned [Picker] to choose among them. Keep any
// state in the Picker. If Pick panics, the message becomes a dead letter.
type Custom func(routees []actor.PID) Picker

func (c Custom) check(bool) error {
	if c == nil {
		return errors.New("Custom is nil: give it a function that returns a Picker")
	}
	return nil
}

func (c Custom) newPicker(routees []actor.PID, _ Picker, _ *rand.Rand) Picker {
	if p := c(slices.Clone(routees)); p != nil {
		return guarded{p}
	}
	return emptyPicker{}
}

// guarded protects the sender from a panic in a user's Pick.
type guarded struct{ p Picker }

// Pick returns -1 instead of panicking.
func (g guarded) Pick(msg any) (i int) {
	defer func() {
		if recover() != nil {
			i = -1
		}
	}()
	return g.p.Pick(msg)
}

type emptyPicker struct{}

// Pick returns -1: no routee.
func (emptyPicker) Pick(any) int { return -1 }

// ScatterGather asks all routees and passes the first answer to the sender, even if it is
// an [actor.Failure]. Later answers are ignored. If there are no routees, the answer is a
// Failure with [ErrNoRoutee].
type ScatterGather struct {
	// Within is how long to wait for the first reply. After that the sender receives a Failure with
	// [actor.ErrTimeout]. Default 5 s. With a larger value, unanswered requests stay pending for
	// longer.
	Within time.Duration
}

func (s ScatterGather) check(bool) error { return checkWithin("ScatterGather", s.Within) }

func (ScatterGather) newPicker([]actor.PID, Picker, *rand.Rand) Picker { return nil }

// TailChopping asks one routee, and another each time Every passes without an answer, in
// random order. The first answer goes to the sender. This shortens the longest waits if
// some routees are occasionally slow, at the price of some extra work. If there are no
// routees, the answer is a Failure with [ErrNoRoutee].
type TailChopping struct {
	// Within is the total time to wait for an answer. After that the sender gets a Failure
	// with [actor.ErrTimeout]. Default 5 s.
	Within time.Duration
	// Every is the pause before another routee is asked. Default 10 ms. A shorter pause
	// causes more extra work.
	Every time.Duration
}

func (t TailChopping) check(bool) error {
	if t.Every < 0 {
		return fmt.Errorf("TailChopping.Every is %v: must not be negative", t.Every)
	}
	return checkWithin("TailChopping", t.Within)
}

func (TailChopping) newPicker([]actor.PID, Picker, *rand.Rand) Picker { return nil }

func checkWithin(logic string, d time.Duration) error {
	if d < 0 {
		return fmt.Errorf("%s.Within is %v: must not be negative", logic, d)
	}
	return nil
}
