package runtimecheck

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/actors/handle"
)

// MessageChecker checks that an actor system loses no message: each message that is sent to an
// actor must be handled, or become a dead letter with a reason. A stashed message must be handled
// or dropped a second time. Every system of testkit.New has a MessageChecker. To check another
// system, pass [MessageChecker.Observer] to access.Observe. The zero value is ready to use, and is
// safe for concurrent use.
type MessageChecker struct {
	mu       sync.Mutex
	accounts map[actor.PID]*account
	reasons  map[actor.DropReason]uint64
}

// account counts the messages of one actor.
type account struct{ sent, stashed, handled, dropped int }

// waiting returns the number of messages that the actor hasn't dealt with.
func (a *account) waiting() int { return a.sent + a.stashed - a.handled - a.dropped }

func (a *account) String() string {
	return fmt.Sprintf("%d sent and %d stashed, but %d handled and %d dead letters", a.sent, a.stashed, a.handled, a.dropped)
}

// Observer returns the observer through which the checker counts messages.
func (l *MessageChecker) Observer() *access.Observer {
	return &access.Observer{Send: l.send, Activity: l.act}
}

func (l *MessageChecker) send(s access.Sending) (any, error) {
	if !s.Answer && !isStopRequest(s.Message) {
		l.enter(s.To, func(a *account) { a.sent++ })
	}
	return s.Message, nil
}

// isStopRequest reports whether msg is a PoisonPill or a Kill. These messages aren't counted,
// because nothing is lost if their receiver has already stopped.
func isStopRequest(msg any) bool {
	switch msg.(type) {
	case actor.PoisonPill, actor.Kill:
		return true
	}
	return false
}

func (l *MessageChecker) act(act access.Activity) {
	if isStopRequest(act.Message) {
		return
	}
	switch act.Kind {
	case handle.ActivityHandled:
		if !act.Own {
			l.enter(act.Actor, func(a *account) { a.handled++ })
		}
	case handle.ActivityStashed:
		l.enter(act.Actor, func(a *account) { a.stashed++ })
	case handle.ActivityDropped:
		l.enter(act.Actor, func(a *account) {
			a.dropped++
			if l.reasons == nil {
				l.reasons = map[actor.DropReason]uint64{}
			}
			l.reasons[act.Reason]++
		})
	}
}

// enter applies change to the message counts of the actor who, with l.mu held.
func (l *MessageChecker) enter(who actor.PID, change func(*account)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	a := l.accounts[who]
	if a == nil {
		if l.accounts == nil {
			l.accounts = map[actor.PID]*account{}
		}
		a = &account{}
		l.accounts[who] = a
	}
	change(a)
}

// Check fails the test if a message of sys is unaccounted for. Call it after the system has
// stopped.
func (l *MessageChecker) Check(t testing.TB, sys *actor.System) {
	t.Helper()
	var wrong []string
	for range settleAttempts {
		wrong = l.Violations(sys)
		if len(wrong) == 0 {
			return
		}
		time.Sleep(settlePause) // a goroutine outside the system may still be sending
	}
	t.Errorf("messages are unaccounted for:\n  %s", strings.Join(wrong, "\n  "))
}

// Check looks for unaccounted messages up to settleAttempts times, settlePause apart, before it
// fails the test.
const (
	settleAttempts = 100
	settlePause    = 10 * time.Millisecond
)

// Violations returns a description of each actor whose messages aren't all accounted for, and of
// dead letters that are missing from the system's counters. Call it after sys has stopped.
func (l *MessageChecker) Violations(sys *actor.System) []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	var wrong []string
	for _, who := range l.sorted() {
		if a := l.accounts[who]; a.waiting() != 0 {
			wrong = append(wrong, fmt.Sprintf("%v: %v", who, a))
		}
	}
	for _, r := range slices.Sorted(maps.Keys(l.reasons)) {
		if n, counted := l.reasons[r], sys.Dropped(r); n > counted {
			wrong = append(wrong, fmt.Sprintf("%d dead letters (%v), of which the system counted %d", n, r, counted))
		}
	}
	return wrong
}

func (l *MessageChecker) sorted() []actor.PID {
	return slices.SortedFunc(maps.Keys(l.accounts), bySpawnOrder)
}

// bySpawnOrder orders the actors of one system by the time of their spawn.
func bySpawnOrder(a, b actor.PID) int { return cmp.Compare(a.Location().ID, b.Location().ID) }

func show(v any) string { return fmt.Sprintf("%T %+v", v, v) }
