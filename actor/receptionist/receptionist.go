package receptionist

import (
	"fmt"
	"math/rand/v2"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/local/directory"
)

// The protocol of a receptionist: the messages that [ServiceKey] sends to one that was chosen with
// [Replace]. The default receptionist answers them, too. A receptionist of your own can't serve topics.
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

// ToOne sends msg to a random one of refs: one that has room for it, if there is any. It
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
