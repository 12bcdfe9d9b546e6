package delivery

import (
	"fmt"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/failure/crashloop"
)

// producerKey identifies a producer's messages for package crashloop. The successor of a durable
// producer has the same key, because it sends the same messages under the same IDs.
func producerKey(durableID string, incarnation uint64) string {
	if durableID != "" {
		return fmt.Sprintf("durable producer %q", durableID)
	}
	return fmt.Sprintf("producer %x", incarnation)
}

// invitationKey returns the key under which package crashloop tracks a producer's invitations to
// one entity. An invitation asks the entity to start consuming, because there are messages for it.
func invitationKey(producer, flow uint64) string {
	return fmt.Sprintf("invitation %d of producer %x", flow, producer)
}

// sharedItem describes the message id to package crashloop when several consumers pull work from
// one producer. Each message has its own Item.Source. With a common Source, a crash would delay a
// whole range of IDs, including messages that other consumers were handling.
func sharedItem(producerKey string, id uint64) crashloop.Item {
	at := crashloop.Position{Minor: id}
	return crashloop.Item{Source: fmt.Sprint(producerKey, " message ", id), First: at, Last: at}
}

// replay estimates which of a consumer's messages are redeliveries after another consumer's crash.
// The crash-loop guard announces only those messages to the other members before they are handled,
// because each announcement costs a round trip.
type replay struct {
	guard *crashloop.Guard
	clock actor.Clock

	// streamBegan is when the consumer delivered its first message after it last connected to the
	// producer.
	streamBegan time.Time
	highestID   uint64
	fault       time.Time // time of the last noticed crash or silence of a member
	sinceFault  int       // messages delivered since the last member failure
	// reassigned is set if, since a member last failed, a message has arrived after one with a
	// higher ID. Such a message was taken over from another consumer.
	reassigned bool
}

// announcedAfterFault is how many messages a work-pulling consumer treats as possible redeliveries
// after a member has failed, whatever their IDs. After that many, the consumer has usually seen
// higher IDs than the crashed consumer held, so it recognises a redelivery by its lower ID.
const announcedAfterFault = 64

func (r *replay) streamBegins() { r.streamBegan, r.highestID, r.sinceFault = r.clock.Now(), 0, 0 }

// isStreamNew reports whether the current stream began so recently that its messages may be
// redeliveries. It is used without work pulling, where a crashed consumer's messages arrive at the
// start of its successor's stream.
func (r *replay) isStreamNew() bool { return r.clock.Now().Sub(r.streamBegan) < crashloop.ReplayFor }

// mayBeReassigned reports whether the message id may have been reassigned from a crashed consumer.
// It is used with work pulling, where reassigned messages are mixed into the running streams. A
// message that arrives after a higher ID was certainly reassigned; first is true for the first such
// message since the last member failure.
func (r *replay) mayBeReassigned(id uint64) (maybe, first bool) {
	if fault := r.guard.LastFault(); !fault.Equal(r.fault) {
		r.fault, r.sinceFault, r.reassigned = fault, 0, false
	}
	r.sinceFault++
	if id < r.highestID {
		first, r.reassigned = !r.reassigned, true
		return true, first
	}
	return r.sinceFault <= announcedAfterFault, false
}
