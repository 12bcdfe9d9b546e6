package fsm

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/load/overload"
)

// Definition describes a finite state machine: an actor that handles messages depending
// on a state of type S, and that keeps data of type D. It is a plain value, and its New
// method is the factory to spawn:
//
//	door := fsm.Definition[state, data]{Start: closed, States: …}
//	pid, err := sys.Spawn("door", door.New)
type Definition[S comparable, D any] struct {
	// Start is the first state, and Data the initial data. A restart resets the machine
	// to them.
	Start S
	Data  D
	// States defines every state. The machine can't enter a state that isn't listed.
	States map[S]State[S, D]
	// Unhandled is called with each message for which the state's handler has called
	// [Machine.Unhandled]. If it is nil, the message is logged and published as [actor.Unhandled].
	Unhandled func(m *Machine[S, D], msg any)
	// Changed is called at every transition before it takes effect, including a
	// [Machine.Goto] to the same state. before is the data before the message was
	// handled, m.Data the new data.
	Changed func(m *Machine[S, D], from, to S, before D)
	// Ended is called once when the machine ends. reason is the error given to
	// [Machine.End], which may be nil, or [actor.ErrStopped] if the actor was stopped. It
	// isn't called at a restart.
	Ended func(m *Machine[S, D], reason error)
	// HistoryMax is how many messages [Machine.History] keeps. Default 0.
	HistoryMax int
}

// State is one state of a [Definition].
type State[S comparable, D any] struct {
	// Handle handles a message in this state. It may change m.Data and call
	// [Machine.Goto], [Machine.End] or [Machine.Unhandled]. If it calls none of them, the
	// machine stays in the state. If a state has no Handle, the machine fails to start.
	Handle func(m *Machine[S, D], msg any)
	// Timeout is how long the machine can be in the state without a message before it
	// receives a [StateTimeout]. Zero means no timeout.
	Timeout time.Duration
	// Propagate makes the [StateTimeout] of this state always carry the trace and the metadata of
	// the last message. Without it, they are dropped after a chain of eight consecutive timers; see
	// [actor.Schedule]. It also applies to a timeout that was set with [Machine.For]. Set it for a
	// state that retries or polls on behalf of one request. Default false.
	Propagate bool
}

// StateTimeout is received when the timeout of a state has passed without a message.
type StateTimeout struct{}

// SubscribeTransitions makes a machine send the subscriber its [CurrentState], and then
// every [Transition].
type SubscribeTransitions struct{ Subscriber actor.PID }

// UnsubscribeTransitions is a message that cancels a [SubscribeTransitions]. A subscription is also
// cancelled when the subscriber stops.
type UnsubscribeTransitions struct{ Subscriber actor.PID }

// CurrentState reports the state of a machine. It is the first message that a subscriber receives
// after [SubscribeTransitions].
type CurrentState[S comparable] struct {
	Machine actor.PID
	State   S
}

// Transition tells a subscriber that a machine has gone from one state to another, or has
// entered the same state again.
type Transition[S comparable] struct {
	Machine  actor.PID
	From, To S
}

// HistoryEntry is a message that a machine has handled.
type HistoryEntry[S comparable] struct {
	// State is the state in which the machine received the message.
	State S
	// Type is the Go type of the message.
	Type string
}

// New returns a machine in its initial state. Pass this method to Spawn as the actor's factory.
func (f Definition[S, D]) New() actor.Actor {
	return &Machine[S, D]{Data: f.Data, def: &f, state: f.Start}
}

// Machine is the actor that runs a [Definition]. Like the embedded [actor.Context], it may only be
// used during the actor's own turn. To derive a context.Context, use the field Context as the
// parent: it is the context of the message being handled.
type Machine[S comparable, D any] struct {
	*actor.Context
	// Data is the machine's data. If you use the before argument of Changed, D must not
	// share memory between copies, as slices and maps do.
	Data D

	def       *Definition[S, D]
	state     S
	timeout   actor.TimerHandle
	listeners []actor.PID
	history   []HistoryEntry[S]

	// to is the state that the handler has passed to Goto, or nil. Like the requests made with For,
	// End and Unhandled, it takes effect when the handler returns.
	to        *S
	override  bool // the handler has called For to replace the state's timeout
	stayFor   time.Duration
	ending    bool
	reason    error
	unhandled bool
	ended     bool

	warned   time.Time // when the machine last logged an unhandled message
	unlogged int       // unhandled messages since the last logged warning
}

// State returns the current state. During a transition, it returns the state that the machine is
// leaving.
func (m *Machine[S, D]) State() S { return m.state }

// Goto makes the machine enter a state when the handler returns. Going to the current
// state leaves it and enters it again. Only the last call counts.
func (m *Machine[S, D]) Goto(to S) { m.to = &to }

// For sets the next state timeout to d. It overrides, for one wait only, the Timeout of the state
// that the machine is in after the handler returns. Zero or less means no timeout.
func (m *Machine[S, D]) For(d time.Duration) { m.override, m.stayFor = true, d }

// End ends the machine and stops the actor when the handler returns. A nil reason means a
// normal end; any other reason is logged.
func (m *Machine[S, D]) End(reason error) { m.ending, m.reason = true, reason }

// Unhandled marks the current message as not handled by this state. When the handler returns, the
// message is passed to the Unhandled function of the [Definition].
func (m *Machine[S, D]) Unhandled() { m.unhandled = true }

// History returns the last messages that were handled, oldest first.
func (m *Machine[S, D]) History() []HistoryEntry[S] { return slices.Clone(m.history) }

// PreStart enters the first state.
func (m *Machine[S, D]) PreStart(ctx *actor.Context) error {
	m.Context = ctx
	state, ok := m.def.States[m.state]
	if !ok {
		return fmt.Errorf("state machine: first state %v is not among its states", m.state)
	}
	var withoutHandle []string
	for name, s := range m.def.States { //det:ok sorted below
		if s.Handle == nil {
			withoutHandle = append(withoutHandle, fmt.Sprint(name))
		}
	}
	if len(withoutHandle) > 0 {
		slices.Sort(withoutHandle)
		return fmt.Errorf("state machine: no Handle in the states %v", withoutHandle)
	}
	m.arm(state.Timeout)
	return nil
}

// PreRestart prevents PostStop from calling Ended at a restart.
func (m *Machine[S, D]) PreRestart(*actor.Context, error) { m.ended = true }

// PostStop calls Definition.Ended with [actor.ErrStopped], unless the machine has already ended.
func (m *Machine[S, D]) PostStop(*actor.Context) { m.end(actor.ErrStopped) }

func (m *Machine[S, D]) end(reason error) {
	if m.ended {
		return
	}
	m.ended = true
	if m.def.Ended != nil {
		m.def.Ended(m, reason)
	}
}

// Receive handles one message.
func (m *Machine[S, D]) Receive(ctx *actor.Context) {
	switch msg := ctx.Message().(type) {
	case SubscribeTransitions:
		m.subscribe(msg.Subscriber)
		return
	case UnsubscribeTransitions:
		m.unsubscribe(msg.Subscriber)
		return
	case actor.Terminated:
		if slices.Contains(m.listeners, msg.Ref) {
			m.unsubscribe(msg.Ref)
			return
		}
	}
	m.timeout.Cancel()
	defer func(own *actor.Context) { m.Context = own }(m.Context)
	m.Context = ctx // this message's context carries the asker's deadline
	m.handle(ctx.Message())
}

// notify sends msg to the subscriber who, even if that subscriber's mailbox is full. While the
// mailbox is full, a notification with a non-nil key replaces a waiting one with the same key.
func (m *Machine[S, D]) notify(who actor.PID, msg, key any) {
	if who.IsZero() {
		m.Tell(who, msg) // reports msg as a dead letter
		return
	}
	// Offer itself counts a dropped message.
	_ = who.Offer(overload.Notice{Msg: access.Turn(m.Context).Carry(msg), Key: key}, m.Self())
}

func (m *Machine[S, D]) subscribe(who actor.PID) {
	if !who.IsZero() && !slices.Contains(m.listeners, who) {
		m.listeners = append(m.listeners, who)
		m.Watch(who)
	}
	m.notify(who, CurrentState[S]{Machine: m.Self(), State: m.state}, nil)
}

func (m *Machine[S, D]) unsubscribe(who actor.PID) {
	if i := slices.Index(m.listeners, who); i >= 0 {
		m.listeners = slices.Delete(m.listeners, i, i+1)
		m.Unwatch(who)
	}
}

// handle passes msg to the handler of the current state, and then applies the handler's calls of
// Goto, For, End and Unhandled.
func (m *Machine[S, D]) handle(msg any) {
	m.to, m.override, m.ending, m.reason, m.unhandled = nil, false, false, nil, false
	m.remember(msg)
	before := m.Data
	m.def.States[m.state].Handle(m, msg)
	if m.unhandled {
		m.notHandled(msg)
	}
	if m.Failed() {
		return
	}
	if m.to != nil && !m.ending {
		m.enter(*m.to, before)
	}
	if m.ending {
		m.finish()
		return
	}
	timeout := m.def.States[m.state].Timeout
	if m.override {
		timeout = m.stayFor
	}
	m.arm(timeout)
}

func (m *Machine[S, D]) notHandled(msg any) {
	if m.def.Unhandled != nil {
		m.def.Unhandled(m, msg)
		return
	}
	if _, timeout := msg.(StateTimeout); !timeout {
		m.warn(msg)
		m.Context.Unhandled()
	}
}

// warnEvery is the minimum time between two logged warnings about unhandled messages.
const warnEvery = 10 * time.Second

// warn logs an unhandled message, at most once per warnEvery.
func (m *Machine[S, D]) warn(msg any) {
	if now := m.Now(); m.warned.IsZero() || now.Sub(m.warned) >= warnEvery {
		m.Log().Warn().Str("state", fmt.Sprint(m.state)).Str("type", fmt.Sprintf("%T", msg)).Int("unlogged", m.unlogged).
			Msg("state doesn't handle the message")
		m.warned, m.unlogged = now, 0
		return
	}
	m.unlogged++
}

func (m *Machine[S, D]) enter(to S, before D) {
	if _, ok := m.def.States[to]; !ok {
		m.End(fmt.Errorf("state machine: state %v is not among its states", to))
		return
	}
	from := m.state
	if m.def.Changed != nil {
		m.def.Changed(m, from, to, before)
	}
	m.Log().Debug().Str("from", fmt.Sprint(from)).Str("to", fmt.Sprint(to)).Msg("transition")
	for _, who := range m.listeners {
		m.notify(who, Transition[S]{Machine: m.Self(), From: from, To: to}, m.Self())
	}
	m.state = to
}

func (m *Machine[S, D]) finish() {
	if m.reason != nil && !errors.Is(m.reason, actor.ErrStopped) {
		m.Log().Error().Str("state", fmt.Sprint(m.state)).Err(m.reason).Msg("state machine ended")
	}
	m.CancelTimers()
	m.end(m.reason)
	m.Stop(m.Self())
}

func (m *Machine[S, D]) arm(d time.Duration) {
	m.timeout.Cancel()
	m.timeout = actor.TimerHandle{}
	if d > 0 {
		m.timeout = m.Schedule(actor.Schedule{First: d, Propagate: m.def.States[m.state].Propagate}, StateTimeout{})
	}
}

func (m *Machine[S, D]) remember(msg any) {
	if m.def.HistoryMax <= 0 {
		return
	}
	if len(m.history) >= m.def.HistoryMax {
		m.history = slices.Delete(m.history, 0, 1)
	}
	m.history = append(m.history, HistoryEntry[S]{State: m.state, Type: fmt.Sprintf("%T", msg)})
}
