package testkit

import (
	"reflect"

	"github.com/troupe-go/troupe/actor"
)

// Inbox stands in for an actor that the actor of a [Harness] talks to: one of its
// children, or any other. It keeps its messages until the test takes them.
type Inbox struct {
	harness   *Harness
	ref       actor.PID
	name      string
	factory   func() actor.Actor
	supervise actor.Supervise
	received  []Received
	last      Received
	answer    func(msg any) any
}

// Inbox starts an inbox whose ref the test can give to the actor.
func (h *Harness) Inbox(name string) *Inbox {
	h.t.Helper()
	i := &Inbox{harness: h, name: name}
	pid, err := h.sys.Spawn(name, i.actor)
	if err != nil {
		h.t.Fatalf("inbox %q: %v", name, err)
	}
	i.ref = pid
	h.inboxes[pid] = i
	h.exec.settle()
	return i
}

// Child returns the inbox that stands in for the running child with the given name. It fails the
// test if there is no such child.
func (h *Harness) Child(name string) *Inbox {
	h.t.Helper()
	for pid, i := range h.inboxes { //det:ok a name is that of one living child
		if _, _, alive := pid.Pending(); alive && i.factory != nil && i.name == name {
			return i
		}
	}
	h.t.Fatalf("the actor has no child %q", name)
	return nil
}

// InboxOf returns the inbox that stands in for child, which is the ref in a [Spawned] effect.
func (h *Harness) InboxOf(child actor.PID) *Inbox {
	h.t.Helper()
	i := h.inboxes[child]
	if i == nil {
		h.t.Fatalf("%v is no child of the actor, and no inbox of the test", child)
	}
	return i
}

type (
	inboxFails struct{ err error }
	inboxTells struct {
		to  actor.PID
		msg any
	}
)

func (i *Inbox) actor() actor.Actor { return actor.Func(i.receive) }

func (i *Inbox) receive(ctx *actor.Context) {
	switch m := ctx.Message().(type) {
	case inboxFails:
		ctx.Fail(m.err)
	case inboxTells:
		ctx.Tell(m.to, m.msg)
	default:
		i.received = append(i.received, Received{Message: m, From: ctx.Sender()})
		if i.answer != nil {
			if answer := i.answer(m); answer != nil {
				ctx.Reply(answer)
			}
		}
	}
}

// PID returns the inbox's ref.
func (i *Inbox) PID() actor.PID { return i.ref }

// Factory returns the child's real factory, which another Harness can run. It is nil for an
// inbox that isn't a child.
func (i *Inbox) Factory() func() actor.Actor { return i.factory }

// Supervise returns the supervision settings with which the actor under test spawned this child.
func (i *Inbox) Supervise() actor.Supervise { return i.supervise }

// Len returns the number of messages in the inbox.
func (i *Inbox) Len() int { return len(i.received) }

// Next removes and returns the oldest message. It fails the test if the inbox is empty.
func (i *Inbox) Next() any {
	i.harness.t.Helper()
	if len(i.received) == 0 {
		i.harness.t.Fatalf("inbox %v is empty", i.ref)
	}
	i.last = i.received[0]
	i.received = i.received[1:]
	return i.last.Message
}

// Expect removes the oldest message, and fails the test if it doesn't equal want.
func (i *Inbox) Expect(want any) {
	i.harness.t.Helper()
	if got := i.Next(); !reflect.DeepEqual(got, want) {
		i.harness.t.Fatalf("inbox %v got %s, want %s", i.ref, show(got), show(want))
	}
}

// Take removes and returns all messages, oldest first.
func (i *Inbox) Take() []any {
	var all []any
	for i.Len() > 0 {
		all = append(all, i.Next())
	}
	return all
}

// Answer makes the inbox reply automatically: it passes every message to the given function, and
// replies with the result unless that is nil. The inbox still keeps the messages.
func (i *Inbox) Answer(with func(msg any) any) { i.answer = with }

// Tell sends msg to the actor under test, with the inbox as the sender. It then runs that actor and
// returns its effects.
func (i *Inbox) Tell(msg any) []Effect {
	i.harness.t.Helper()
	return i.send(i.harness.pid, msg)
}

// Reply sends msg to the sender of the message that the test last removed from the inbox. It then
// runs the actor under test and returns its effects.
func (i *Inbox) Reply(msg any) []Effect {
	i.harness.t.Helper()
	if i.last.From.IsZero() {
		i.harness.t.Fatalf("inbox %v: the last message, %s, has no sender to reply to", i.ref, show(i.last.Message))
	}
	return i.send(i.last.From, msg)
}

func (i *Inbox) send(to actor.PID, msg any) []Effect {
	i.ref.Tell(inboxTells{to: to, msg: msg})
	return i.harness.RunAll()
}

// Fail makes the child that the inbox stands in for fail with err. It then runs the actor under
// test and returns its effects.
func (i *Inbox) Fail(err error) []Effect {
	i.ref.Tell(inboxFails{err})
	return i.harness.RunAll()
}

// Stop stops the inbox, then runs the actor under test and returns its effects. That actor receives
// a Terminated if it watches the inbox.
func (i *Inbox) Stop() []Effect {
	i.harness.sys.StopActor(i.ref)
	return i.harness.RunAll()
}
