package delivery

import (
	"fmt"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/local/crashloop"
)

// producerKey identifies a producer's messages for package crashloop. The successor of a durable
// producer has the same key, because it sends the same messages under the same IDs.
func producerKey(durableID string, incarnation uint64) string {
	if durableID != "" {
		return fmt.Sprintf("durable producer %q", durableID)
	}
	return fmt.Sprintf("producer %x", incarnation)
}

// invitationKey identifies the invitations of one entity for package crashloop.
func invitationKey(producer, flow uint64) string {
	return fmt.Sprintf("invitation %d of producer %x", flow, producer)
}

// sharedItem identifies a message under work pulling. Each message is a source of its own, because
// a range of IDs would also cover the messages of other consumers.
func sharedItem(producerKey string, id uint64) crashloop.Item {
	at := crashloop.Position{Minor: id}
	return crashloop.Item{Source: fmt.Sprint(producerKey, " message ", id), First: at, Last: at}
}

// replay estimates which of a consumer's messages a crashed consumer may have received before. Only
// those are announced to the other members, because each announcement costs a round trip.
type replay struct {
	guard *crashloop.Guard
	clock actor.Clock

	streamBegan time.Time // when the first message of the current stream was delivered
	highestID   uint64
	fault       time.Time // the guard's last fault, as of the previous message
	sinceFault  int       // messages since that fault
	reassigned  bool      // one of those messages was certainly reassigned
}

// announcedAfterFault is how many messages a consumer with work pulling announces after a fault,
// whatever their IDs. A consumer that has handled more has usually passed the IDs of the crashed one.
const announcedAfterFault = 64

func (r *replay) streamBegins() { r.streamBegan, r.highestID, r.sinceFault = r.clock.Now(), 0, 0 }

// isStreamNew applies without work pulling, where the unconfirmed messages begin a new stream.
func (r *replay) isStreamNew() bool { return r.clock.Now().Sub(r.streamBegan) < crashloop.ReplayFor }

// mayBeReassigned applies to work pulling, where the unconfirmed messages join the running streams.
// first is set for the first message since the fault that is certainly reassigned, because it
// arrives after a message with a higher ID.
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
