package fsm_test

import (
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/actor/fsm"
	"github.com/troupe-go/troupe/internal/testing/actortest"
)

// lock is a code lock that opens for a second after it receives the right digits.
type (
	lockState string
	lockData  struct{ soFar, code string }
	lockEnd   struct{ err error }
	lockFail  struct{}
	lockGoto  struct{ to lockState }
	lockFor   struct{ d time.Duration }
	lockStay  struct{}
)

const (
	locked lockState = "locked"
	open   lockState = "open"
)

func newLock(r *actortest.Recorder) fsm.Definition[lockState, lockData] {
	type machine = fsm.Machine[lockState, lockData]
	common := func(m *machine, msg any) {
		switch msg := msg.(type) {
		case lockEnd:
			m.Data.soFar = "ended"
			m.End(msg.err)
		case lockFail:
			m.Fail(errors.New("boom"))
		case lockGoto:
			m.Goto(msg.to)
		case lockFor:
			m.For(msg.d)
		case lockStay:
		default:
			m.Unhandled()
		}
	}
	return fsm.Definition[lockState, lockData]{
		Start: locked, Data: lockData{code: "42"}, HistoryMax: 3,
		States: map[lockState]fsm.State[lockState, lockData]{
			locked: {Handle: func(m *machine, msg any) {
				digit, ok := msg.(rune)
				if !ok {
					common(m, msg)
					return
				}
				m.Data.soFar += string(digit)
				switch {
				case m.Data.soFar == m.Data.code:
					m.Data.soFar = ""
					m.Goto(open)
				case len(m.Data.soFar) >= len(m.Data.code):
					m.Data.soFar = ""
				}
			}},
			open: {Timeout: time.Second, Handle: func(m *machine, msg any) {
				if msg == (fsm.StateTimeout{}) {
					m.Goto(locked)
					return
				}
				common(m, msg)
			}},
		},
		Unhandled: func(m *machine, msg any) {
			if msg == "history" {
				m.Reply(m.History())
				return
			}
			r.Add(fmt.Sprintf("%v has no use for %v", m.State(), msg))
		},
		Changed: func(m *machine, from, to lockState, before lockData) {
			r.Add(fmt.Sprintf("%v to %v, %q to %q, still %v", from, to, before.soFar, m.Data.soFar, m.State()))
		},
		Ended: func(m *machine, reason error) {
			r.Add(fmt.Sprintf("ended in %v, %q: %v", m.State(), m.Data.soFar, reason))
		},
	}
}

func TestMachineChangesStateOnMessagesAndTimeoutsAndReportsItsStop(t *testing.T) {
	second := time.Second
	for title, c := range map[string]struct {
		inputs []any // messages, and durations to let pass
		want   []any
	}{
		"the code opens, time locks": {
			[]any{'4', '2', 999 * time.Millisecond, "?", second - 1, lockStay{}, second},
			[]any{
				`locked to open, "4" to "", still locked`, "open has no use for ?",
				`open to locked, "" to "", still open`,
			},
		},
		"a wrong code does nothing":               {[]any{'4', '1', '4', '2'}, []any{`locked to open, "4" to "", still locked`}},
		"a state to itself is a transition":       {[]any{lockGoto{locked}}, []any{`locked to locked, "" to "", still locked`}},
		"staying is none":                         {[]any{lockStay{}}, nil},
		"no timeout for once":                     {[]any{'4', '2', lockFor{0}, time.Hour}, []any{`locked to open, "4" to "", still locked`}},
		"another timeout for once":                {[]any{lockFor{second}, 2 * second}, []any{"locked has no use for {}"}},
		"the next message sets the usual timeout": {[]any{'4', '2', lockFor{time.Hour}, lockStay{}, second}, []any{`locked to open, "4" to "", still locked`, `open to locked, "" to "", still open`}},
		"an end in order":                         {[]any{'4', lockEnd{}, '2'}, []any{`ended in locked, "ended": <nil>`}},
		"an end with a reason":                    {[]any{lockEnd{errors.New("boom")}}, []any{`ended in locked, "ended": boom`}},
		"stopped from outside":                    {[]any{'4', actor.PoisonPill{}}, []any{`ended in locked, "4": stopped`}},
		"a state that isn't there":                {[]any{lockGoto{"gone"}}, []any{`ended in locked, "": state machine: state gone is not among its states`}},
		"a restart starts over and is no end":     {[]any{'4', lockFail{}, '2', '4', '2'}, nil},
		"a restarted machine handles messages":    {[]any{'4', lockFail{}, '4', '2'}, []any{`locked to open, "4" to "", still locked`}},
		"no timeout of the run before a restart":  {[]any{'4', '2', lockFail{}, time.Hour}, []any{`locked to open, "4" to "", still locked`}},
	} {
		t.Run(title, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				sys := actortest.NewSystem(t)
				r := actortest.NewRecorder()
				pid, err := sys.Spawn("lock", newLock(r).New)
				require.NoError(t, err)
				for _, in := range c.inputs {
					if d, wait := in.(time.Duration); wait {
						time.Sleep(d)
					} else {
						pid.Tell(in)
					}
					synctest.Wait()
				}
				require.Equal(t, c.want, append([]any(nil), r.Next(t, 0)...))
				// The test's cleanup stops the system, which stops the machine.
			})
		})
	}
}

func TestFSMSubscribersReceiveTheStateAndItsTransitions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sys := actortest.NewSystem(t)
		pid, err := sys.Spawn("lock", newLock(actortest.NewRecorder()).New)
		require.NoError(t, err)
		first, firstPID := actortest.SpawnRecorder(t, sys, "first")
		second, secondPID := actortest.SpawnRecorder(t, sys, "second")
		pid.Tell(fsm.SubscribeTransitions{Subscriber: firstPID})
		pid.Tell(fsm.SubscribeTransitions{Subscriber: secondPID})
		pid.Tell('4')
		pid.Tell('2')
		opened := fsm.Transition[lockState]{Machine: pid, From: locked, To: open}
		want := []any{fsm.CurrentState[lockState]{Machine: pid, State: locked}, opened}
		require.Equal(t, want, first.Next(t, 2))
		require.Equal(t, want, second.Next(t, 2))

		pid.Tell(fsm.UnsubscribeTransitions{Subscriber: firstPID})
		require.NoError(t, actor.GracefulStop(t.Context(), secondPID), "the machine survives the end of a subscriber")
		time.Sleep(2 * time.Second)
		pid.Tell('4')
		pid.Tell('2')
		entries, err := actor.AskAs[[]fsm.HistoryEntry[lockState]](t.Context(), pid, any("history"))
		require.NoError(t, err)
		require.Equal(t, []fsm.HistoryEntry[lockState]{{locked, "int32"}, {locked, "int32"}, {open, "string"}}, entries)
		require.Equal(t, 2, first.Count())
	})
}

func TestFSMWithAnUnknownStartStateStops(t *testing.T) {
	sys := actortest.NewSystem(t)
	pid, err := sys.Spawn("x", fsm.Definition[string, int]{Start: "nowhere"}.New)
	require.NoError(t, err)
	require.NoError(t, actor.AwaitTermination(t.Context(), pid))
}

// A machine can use named timers like any actor.
func TestFSMCanUseNamedTimers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sys := actortest.NewSystem(t)
		r := actortest.NewRecorder()
		begun := time.Now()
		type machine = fsm.Machine[string, int]
		pid, err := sys.Spawn("x", fsm.Definition[string, int]{
			Start: "only",
			States: map[string]fsm.State[string, int]{"only": {Timeout: 3 * time.Second, Handle: func(m *machine, msg any) {
				switch msg {
				case "start":
					m.AfterKey("t", 2*time.Second, "tick")
				case "tick":
					m.Data++
					if m.Data < 3 {
						m.AfterKey("t", 2*time.Second, "tick") // set again in its own handler
					}
				}
				r.Add(fmt.Sprint(msg, time.Since(begun)))
			}}},
		}.New)
		require.NoError(t, err)
		pid.Tell("start")
		require.Equal(t, []any{"start0s", "tick2s", "tick4s", "tick6s", "{} 9s"}, r.Next(t, 5))
	})
}

func TestAStateMachineHandlesMessagesInEveryState(t *testing.T) {
	sys := actortest.NewSystem(t)
	machine := fsm.Definition[string, int]{Start: "a", States: map[string]fsm.State[string, int]{
		"a": {Handle: func(*fsm.Machine[string, int], any) {}}, "c": {}, "b": {},
	}}
	pid, err := sys.Spawn("machine", machine.New, actor.Supervise{Decide: func(error) actor.Directive { return actor.Stop }})
	require.NoError(t, err)
	_, err = actor.AskAs[int](t.Context(), pid, 1)
	require.ErrorContains(t, err, "no Handle in the states [b c]")
}

func TestAStateSeesTheAskersDeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		clock := fsm.Definition[int, int]{States: map[int]fsm.State[int, int]{0: {Handle: func(m *fsm.Machine[int, int], _ any) {
			deadline, _ := m.Deadline()
			m.Reply(time.Until(deadline))
		}}}}
		pid, err := actortest.NewSystem(t).Spawn("", clock.New)
		require.NoError(t, err)
		left, err := actor.AskAs[time.Duration](t.Context(), pid, "how long?")
		require.NoError(t, err)
		require.Equal(t, 5*time.Second, left)
	})
}

func TestAStateTimeoutCanPropagateItsTrace(t *testing.T) {
	for propagate, want := range map[bool]int{false: 8, true: 20} {
		synctest.Test(t, func(t *testing.T) {
			traced := make(chan int)
			timeouts := 0
			retry := func(m *fsm.Machine[string, int], msg any) {
				if msg == "start" {
					m.Goto("retrying")
					return
				}
				timeouts++
				if m.Trace() == "request" {
					m.Data++
				}
				if timeouts%2 == 0 {
					m.For(time.Minute)
				}
				if timeouts == 20 {
					traced <- m.Data
					m.End(nil)
				}
			}
			pid, err := actortest.NewSystem(t).Spawn("x", fsm.Definition[string, int]{Start: "idle", States: map[string]fsm.State[string, int]{
				"idle": {Handle: retry}, "retrying": {Handle: retry, Timeout: time.Second, Propagate: propagate},
			}}.New)
			require.NoError(t, err)
			pid.Tell(actor.WithTrace("start", "request"))
			require.Equal(t, want, <-traced)
		})
	}
}
