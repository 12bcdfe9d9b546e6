package receptionist

import (
	"fmt"
	"math/rand/v2"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/receptionist/directory"
)

// These types are the protocol of a receptionist. The methods of [ServiceKey] use them to call a
// custom receptionist that was installed with [Replace]. The default receptionist also answers
// these messages. A custom receptionist can't serve pubsub topics.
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
	// ListKeys requests a sorted page of the keys that have registrations: at most Limit keys that
	// begin with Prefix and sort after the key After. The reply is a []Registration. After and the
	// keys in the reply are written without Prefix. A receptionist can select the keys with
	// [ListKeys.Page].
	ListKeys struct {
		Prefix, After string
		Limit         int
	}
	// FindService asks for the refs under Key. The answer is a [Found].
	FindService struct{ Key string }
	// Found lists the actors that are registered under a key. Its fields are the untyped
	// equivalents of the fields of [Listing].
	Found struct {
		Refs        []actor.PID
		Unreachable []actor.PID
		Zones       []Zone[actor.PID]
	}
	// SubscribeService subscribes Subscriber to Key. Immediately and after every change, the
	// receptionist calls Listing with the registered actors and sends the result to Subscriber.
	// This message can't be sent to another process.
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
	// SendService asks the receptionist to send Message to one actor that is registered under Key,
	// preferably on this node. If All is set, Message is sent to every actor under Key.
	SendService struct {
		Key     string
		Message any
		All     bool
	}
)

// extension holds the ref of the system's receptionist.
type extension struct{ pid actor.PID }

// Ref returns the ref of the system's receptionist. The first call starts it.
func Ref(s *actor.System) (actor.PID, error) {
	e, err := actor.Extension(s, func(s *actor.System) (extension, error) {
		d, err := directory.Of(s)
		if err != nil {
			return extension{}, err
		}
		pid, err := s.Internal().Spawn("receptionist", func() actor.Actor { return receptionist{d} })
		if err != nil {
			return extension{}, err
		}
		d.ServedBy(pid)
		return extension{pid}, setStarted(s, pid)
	})
	return e.pid, err
}

// Replace makes another actor the system's receptionist, for example one that also knows
// actors on other nodes. It fails with [actor.ErrNameTaken] if the system already has a
// receptionist, so call it before anything is registered.
//
// Replace is for Troupe's own packages. It keeps working, but programs don't need it.
func Replace(s *actor.System, pid actor.PID) error {
	e, err := actor.Extension(s, func(s *actor.System) (extension, error) { return extension{pid}, setStarted(s, pid) })
	if err == nil && e.pid != pid {
		return fmt.Errorf("set receptionist: %w: it already has %v", actor.ErrNameTaken, e.pid)
	}
	return err
}

// ToOne offers msg to the actors in refs, starting at a random position, until one of them accepts
// it without blocking. It reports whether any actor accepted msg. It is a helper for implementing a
// receptionist.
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
