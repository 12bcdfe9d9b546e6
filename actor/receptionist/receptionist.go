package receptionist

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/topics"
)

// The protocol of a receptionist: the messages that [ServiceKey] sends to it. They are for
// Troupe's own receptionists, and keep working. A receptionist of your own can't serve topics.
type (
	// RegisterService registers Ref under Key.
	RegisterService struct {
		Key string
		Ref actor.PID
	}
	// DeregisterService removes the registration of Ref under Key.
	DeregisterService struct {
		Key string
		Ref actor.PID
	}
	// ListKeys asks for keys under which something is registered: those that begin with
	// Prefix and come after the key After, sorted, and Limit at most. The answer is a
	// []Registration. [ListKeys.Page] chooses the keys. After and the answer leave out the Prefix.
	ListKeys struct {
		Prefix, After string
		Limit         int
	}
	// FindService asks for the refs under Key. The answer is a [Found].
	FindService struct{ Key string }
	// Found has what is registered under a key, as in a [Listing].
	Found struct {
		Refs        []actor.PID
		Unreachable []actor.PID
		Zones       []Zone[actor.PID]
	}
	// SubscribeService subscribes to a Key. Now and after every change, Listing is called
	// with what was found, and its result is sent to the Subscriber. The message can't leave
	// the process.
	SubscribeService struct {
		Key        string
		Subscriber actor.PID
		Listing    func(Found) any
	}
	// UnsubscribeService ends the subscription of Subscriber to Key.
	UnsubscribeService struct {
		Key        string
		Subscriber actor.PID
	}
	// SendService sends Message to one actor under Key, on this node if there is one, or to All.
	SendService struct {
		Key     string
		Message any
		All     bool
	}
)

// receptionDesk is the extension that holds the ref of the receptionist.
type receptionDesk struct{ pid actor.PID }

// Ref returns the ref of the system's receptionist. The first call starts it.
func Ref(s *actor.System) (actor.PID, error) {
	d, err := actor.Extension(s, func(s *actor.System) (receptionDesk, error) {
		pid, err := s.Internal().Spawn("receptionist", func() actor.Actor { return newReceptionist(s) })
		if err == nil {
			err = opened(s, pid)
		}
		return receptionDesk{pid}, err
	})
	return d.pid, err
}

// Replace makes another actor the system's receptionist, for example one that also knows
// actors on other nodes. It fails with [actor.ErrNameTaken] if the system already has a
// receptionist, so call it before anything is registered.
//
// Replace is for Troupe's own packages. It keeps working, but programs don't need it.
func Replace(s *actor.System, pid actor.PID) error {
	d, err := actor.Extension(s, func(s *actor.System) (receptionDesk, error) { return receptionDesk{pid}, opened(s, pid) })
	if err == nil && d.pid != pid {
		return fmt.Errorf("set receptionist: %w: it already has %v", actor.ErrNameTaken, d.pid)
	}
	return err
}

func send(s *actor.System, msg any) error {
	desk, err := Ref(s)
	if err != nil {
		return err
	}
	return desk.TryTell(msg)
}

// receptionist is the default receptionist, which only knows actors of this process.
type receptionist struct {
	directory
	random *rand.Rand
}

func newReceptionist(s *actor.System) *receptionist {
	return &receptionist{directory{groups: topics.Groups{}}, s.Rand("receptionist")}
}

func (r *receptionist) Receive(ctx *actor.Context) {
	switch m := ctx.Message().(type) {
	case RegisterService:
		r.carryOut(ctx, r.register(m.Key, m.Ref))
	case DeregisterService:
		r.carryOut(ctx, r.deregister(m.Key, m.Ref))
	case SubscribeService:
		r.carryOut(ctx, r.subscribe(m))
	case UnsubscribeService:
		r.carryOut(ctx, r.unsubscribe(m.Key, m.Subscriber))
	case ListKeys:
		var page []Registration
		for _, key := range m.Page(slices.Collect(maps.Keys(r.services))) { //det:ok Page sorts
			page = append(page, Registration{strings.TrimPrefix(key, m.Prefix), slices.Clone(r.services[key])})
		}
		ctx.Reply(page)
	case FindService:
		ctx.Reply(r.found(m.Key))
	case actor.Terminated:
		r.carryOut(ctx, r.gone(m.Ref))
	case topics.Count:
		ctx.Reply(r.count(m.Key))
	case topics.CountAll:
		ctx.Reply(r.countTopics())
	case SendService:
		r.send(ctx, m)
	case topics.Publish:
		r.publish(ctx, m)
	default:
		ctx.Unhandled()
	}
}

// send sends a message to one actor under a key, or to all.
func (r *receptionist) send(ctx *actor.Context, m SendService) {
	refs := r.services[m.Key]
	switch {
	case m.All && len(refs) > 0:
		tellAll(refs, m.Message)
	case m.All || !ToOne(refs, m.Message, ctx.Sender(), r.random):
		ctx.System().Drop(ctx.Self(), m.Message, ctx.Sender(), actor.DropNoRecipient)
	}
}

// publish sends a message to the subscribers of a topic, and to one of each group.
func (r *receptionist) publish(ctx *actor.Context, m topics.Publish) {
	heard := len(r.services[m.Key]) > 0
	tellAll(r.services[m.Key], m.Message)
	for _, group := range r.groups[m.Key] {
		heard = ToOne(r.services[group], m.Message, ctx.Sender(), r.random) || heard
	}
	if !heard {
		ctx.System().Drop(ctx.Self(), m.Message, ctx.Sender(), actor.DropNoRecipient)
	}
}

// ToOne sends msg to one of refs, by chance: one that has room for it, if there is any. It
// reports whether it has found one. It is for receptionists.
//
// ToOne is for Troupe's own packages. It keeps working, but programs don't need it.
func ToOne(refs []actor.PID, msg any, sender actor.PID, random *rand.Rand) bool {
	if len(refs) == 0 {
		return false
	}
	first := random.IntN(len(refs))
	for i := range refs {
		if refs[(first+i)%len(refs)].Offer(msg, sender) == nil {
			return true
		}
	}
	return false
}

func tellAll(refs []actor.PID, msg any) {
	for _, ref := range refs {
		_ = ref.TryTell(msg) // drops are counted by TryTell
	}
}

func (r *receptionist) carryOut(ctx *actor.Context, effects []directoryEffect) {
	for _, e := range effects {
		switch {
		case e.tell != nil:
			ctx.Tell(e.who, e.tell)
		case e.watch:
			ctx.Watch(e.who)
		default:
			ctx.Unwatch(e.who)
		}
	}
}
