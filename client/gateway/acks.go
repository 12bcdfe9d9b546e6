package gateway

import (
	"errors"
	"slices"

	"github.com/troupe-go/troupe/client/internal/core"
	"github.com/troupe-go/troupe/internal/clustered/confirmation"
)

// maxPendingAcks limits the acknowledgements that wait for one client. A client normally requests
// the next one only when it has received the previous one.
const maxPendingAcks = 1000

var errManyAcks = errors.New("the client requests acknowledgements without waiting for them")

// pendingAcks holds the acknowledgements that wait until a majority of the cluster has confirmed
// that it still reaches this node; see package confirmation. A node that is cut off keeps the tells
// in its buffers until it is downed, so its client must not take them for passed on.
type pendingAcks struct {
	frames []core.Frame // oldest first
	cancel func()       // withdraws the latest request for a confirmation; may be nil
}

// acknowledge arranges for an Ack frame, which confirms that the client's earlier frames have been
// handled, and reports how many tells were refused since the previous Ack.
func (s *session) acknowledge() {
	ack := core.Frame{Kind: core.Ack, Number: s.refusedTells, Text: s.lastRefusal}
	s.refusedTells, s.lastRefusal = 0, ""
	confirmations := confirmation.Of(s.gateway.sys)
	s.mu.Lock()
	earlier := len(s.acks.frames)
	// The client matches acknowledgements to its requests by their order, so none may overtake.
	waits := earlier > 0 || confirmations.IsNeeded()
	if waits && earlier < maxPendingAcks {
		s.acks.frames = append(s.acks.frames, ack)
	}
	s.mu.Unlock()
	switch {
	case !waits:
		s.send(ack)
	case earlier == 0:
		s.requestConfirmation()
	case earlier >= maxPendingAcks:
		s.conn.Close(errManyAcks)
	}
}

// requestConfirmation requests one confirmation for all acknowledgements that are pending now.
func (s *session) requestConfirmation() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.ended {
		covered := slices.Clone(s.acks.frames)
		s.acks.cancel = confirmation.Of(s.gateway.sys).Request(func(confirmed bool) { s.completeAcks(covered, confirmed) })
	}
}

// completeAcks sends the oldest pending acknowledgements. If they aren't confirmed, the node's
// membership has ended. They are then dropped, like all later ones, and the client counts their tells
// as lost when the connection closes.
func (s *session) completeAcks(covered []core.Frame, confirmed bool) {
	if confirmed {
		for _, ack := range covered {
			s.send(ack)
		}
	}
	more := false
	s.finish(func() {
		s.acks.frames = slices.Delete(s.acks.frames, 0, len(covered))
		more = len(s.acks.frames) > 0
	})
	if more {
		s.requestConfirmation()
	}
}
