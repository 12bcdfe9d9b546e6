package persistence

import (
	"errors"
	"slices"
	"sync/atomic"

	"github.com/troupe-go/troupe/actor"
)

// plan is the content of an [Effect], without its type parameters. A program compiles every method of Effect for each
// of its behaviours, so those methods only call the methods of plan. The directives go:noinline keep the bodies here.
//
// Effects are values that may share slices, so no method changes an element.
type plan struct {
	events    []any
	tags      []string
	then      []sideEffect
	thenUsed  *atomic.Int64    // see reserve; nil while then is short
	reminders []reminderChange // at most one for each name
	verdict   verdict
	deletes   bool // delete everything; there are no events in this case
	stop      bool
	unstash   bool
	sends     bool // then has a durableMessage
}

// verdict says what happens to the command itself.
type verdict uint8

const (
	handled verdict = iota
	stashed
	unhandled
)

// sideEffect is a reply or a function that follows the storing of the events, or a durable message. Messages have no slice of
// their own, which every command would have to copy.
type sideEffect struct {
	kind    sideEffectKind
	value   any
	request any // that a reply is meant for; nil if the program hasn't named it
}

// sideEffectKind says what the value of a [sideEffect] is. Only generic code can call a function of the state S.
type sideEffectKind uint8

const (
	fixedReply     sideEffectKind = iota // the message
	computedReply                        // a func(S, Position) any
	typedAction                          // a func(*actor.Context, S)
	ownAction                            // a func(*actor.Context) of this package
	durableMessage                       // a Message
)

// eventSlots returns room for the events of a plan; nil for none, so that all effects without events are equal.
//
//go:noinline
func eventSlots(count int) []any {
	if count == 0 {
		return nil
	}
	return make([]any, count)
}

// refusal returns the plan that answers a command with an error.
//
//go:noinline
func refusal(err error) (p plan) {
	p.add(fixedReply, actor.Failure{Err: err}, nil)
	return p
}

//go:noinline
func (p *plan) add(kind sideEffectKind, value, request any) {
	if len(p.then) < maxCopied {
		p.then = slices.Clip(p.then)
	} else {
		p.reserve()
	}
	p.then = append(p.then, sideEffect{kind, value, request})
}

// maxCopied is the number of side effects below which adding one simply copies the others.
const maxCopied = 16

// reserve makes it safe to append one side effect. Several effects may be derived from the same
// effect, and then share its spare capacity. The first one to advance the shared counter may use
// that capacity, and the others must copy. So a loop that extends one effect takes linear time.
func (p *plan) reserve() {
	used := int64(len(p.then))
	if p.thenUsed == nil || !p.thenUsed.CompareAndSwap(used, used+1) {
		p.then, p.thenUsed = slices.Clip(p.then), new(atomic.Int64)
		p.thenUsed.Store(used + 1)
	}
}

// refusal returns the error with which the plan refuses its command, or nil.
func (p *plan) refusal() error {
	if len(p.then) == 0 || len(p.events) > 0 || p.deletes {
		return nil
	}
	failure, refuses := p.then[0].value.(actor.Failure)
	if refuses && failure.Err == nil {
		return errNoCause
	}
	return failure.Err
}

var errNoCause = errors.New("the entity has refused the command without an error")

//go:noinline
func (p *plan) send(messages []Message) {
	for _, m := range messages {
		p.add(durableMessage, m, nil)
		p.sends = true
	}
}

//go:noinline
func (p *plan) messages() (messages []Message) {
	for _, s := range p.then {
		if s.kind == durableMessage {
			messages = append(messages, s.value.(Message))
		}
	}
	return messages
}

// answers reports whether the plan has a reply, or a function that may send a reply.
func (p *plan) answers() bool {
	return slices.ContainsFunc(p.then, func(s sideEffect) bool { return s.kind != durableMessage })
}

//go:noinline
func (p *plan) tag(tags []string) { p.tags = union(p.tags, tags) }

//go:noinline
func (p *plan) copyOfTags() []string { return slices.Clone(p.tags) }

// union returns tags with those of more that it lacks. It changes neither.
func union(tags, more []string) []string {
	if len(tags) == 0 {
		return more
	}
	for _, tag := range more {
		if !slices.Contains(tags, tag) {
			tags = append(slices.Clip(tags), tag)
		}
	}
	return tags
}

// replies returns the replies in their order. compute calls the value of a [computedReply].
//
//go:noinline
func (p *plan) replies(compute func(value any) any) (replies []any) {
	for _, s := range p.then {
		switch s.kind {
		case fixedReply:
			replies = append(replies, s.value)
		case computedReply:
			replies = append(replies, compute(s.value))
		}
	}
	return replies
}

// fixReplies computes the replies now, so that the sender gets the same messages that are stored.
func (p *plan) fixReplies(compute func(value any) any) []any {
	p.then = slices.Clone(p.then)
	for i, s := range p.then {
		if s.kind == computedReply {
			p.then[i].kind, p.then[i].value = fixedReply, compute(s.value)
		}
	}
	return p.replies(compute)
}

// changeReminder puts c in place of an earlier change of the same reminder.
//
//go:noinline
func (p *plan) changeReminder(c reminderChange) {
	others := slices.DeleteFunc(slices.Clone(p.reminders), func(earlier reminderChange) bool { return earlier.Name == c.Name })
	p.reminders = append(others, c)
}

//go:noinline
func (p *plan) cancelReminder(name string) {
	p.changeReminder(reminderChange{Reminder: Reminder{Name: name}, cancels: true})
}

// endReminder cancels a reminder that doesn't repeat, if its delivery leads to events or messages, and the plan doesn't change it.
func (p *plan) endReminder(name string) {
	changed := slices.ContainsFunc(p.reminders, func(c reminderChange) bool { return c.Name == name })
	if (len(p.events) > 0 || p.sends) && !changed {
		p.cancelReminder(name)
	}
}

//go:noinline
func (p *plan) reminderChanges() (set []Reminder, cancelled []string) {
	for _, c := range p.reminders {
		if c.cancels {
			cancelled = append(cancelled, c.Name)
		} else {
			set = append(set, c.Reminder)
		}
	}
	return set, cancelled
}
