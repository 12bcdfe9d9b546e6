package persistence

import (
	"errors"
	"slices"
	"sync/atomic"

	"github.com/troupe-go/troupe/actor"
)

// plan is the content of an [Effect], without its type parameters. A program compiles every method
// of Effect for each of its behaviours, so those methods only delegate to plan. The go:noinline
// directives prevent the compiler from copying the code back into them.
//
// Effects are values that may share slices, so no method modifies a slice element in place.
type plan struct {
	events []any
	tags   []string
	then   []sideEffect
	// thenUsed counts the used elements of the side effects' backing array, which several effects
	// may share; see reserve. It is nil while there are few side effects.
	thenUsed  *atomic.Int64
	reminders []reminderChange // reminders to set or cancel; at most one entry per name
	verdict   verdict
	deletes   bool // whether the effect erases the entity's data instead of storing events
	stop      bool
	unstash   bool
	sends     bool // whether the effect sends a durable message
}

// verdict specifies whether a command is handled, stashed, or reported as unhandled.
type verdict uint8

const (
	handled verdict = iota
	stashed
	unhandled
)

// sideEffect is a reply to send or a function to run after the events are stored, or a durable
// message. Durable messages share this type because a separate slice would enlarge the plan that
// every command copies.
type sideEffect struct {
	kind    sideEffectKind
	value   any
	request any // request that a reply answers; nil if the program didn't specify it
}

func (s sideEffect) isReply() bool { return s.kind == fixedReply || s.kind == computedReply }

// sideEffectKind identifies the type of a [sideEffect]'s value. A type switch can't do so, because
// non-generic code can't name a function type that involves the state type S.
type sideEffectKind uint8

const (
	fixedReply     sideEffectKind = iota // the value is the reply to send
	computedReply                        // the value is a func(S, Position) any that returns the reply
	typedAction                          // the value is a func(*actor.Context, S) from Effect.Then
	ownAction                            // the value is an internal func(*actor.Context)
	durableMessage                       // the value is a Message from Effect.Send
)

// eventSlots allocates a slice for count events. It returns nil for 0, so that all effects without
// events compare as equal.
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

// reserve makes it safe to append one element to the slice p.then. Copies of a plan share that
// slice's backing array, so two copies that both appended in place would overwrite each other's
// element. Only the first copy to advance the shared counter p.thenUsed may append in place. For
// the others, reserve clips the slice's capacity, which makes append allocate a new array.
//
// Always allocating would be simpler, but a loop that extends one effect would then take quadratic
// time.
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

// firstReply returns the plan's first side effect, apart from durable messages, if that is a reply. A
// function that was passed to Then may send one too, but that isn't known in advance.
func (p *plan) firstReply() (reply any, ok bool) {
	for _, s := range p.then {
		if s.kind != durableMessage {
			return s.value, s.isReply()
		}
	}
	return nil, false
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

// union returns tags followed by the elements of more that aren't in tags. It modifies neither
// slice.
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

// replies returns the plan's replies in order. It uses compute to evaluate those that are functions
// of the state.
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

// fixReplies replaces each reply function in the plan by its result, and returns all replies.
// Evaluating them only once ensures that the sender receives the same replies that are stored for
// duplicates.
func (p *plan) fixReplies(compute func(value any) any) []any {
	p.then = slices.Clone(p.then)
	for i, s := range p.then {
		if s.kind == computedReply {
			p.then[i].kind, p.then[i].value = fixedReply, compute(s.value)
		}
	}
	return p.replies(compute)
}

// changeReminder adds c, which sets or cancels a reminder, to the plan. It replaces any earlier
// change in the plan to the reminder of that name.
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

// endReminder adds the cancellation of name, the non-repeating reminder that is being delivered, to
// the plan. It does nothing if the plan stores no events or durable messages, or already changes
// that reminder.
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
