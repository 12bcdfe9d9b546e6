package host

import (
	"slices"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/local/forward"
)

// A holder is a remnant as the shard's next host sees it. An id of the holder passes through these states:
//
//	held        its messages wait here
//	forwarded   the entity waits for long work and can answer, so its messages go to the holder; most ids skip this state
//	taken       the entity has ended there; its messages wait here, behind those that the holder returns
//	free        the holder has released it, or is over
//
// The request to take an id follows the arrival of the last forwarded message, and the answer follows the arrival of
// the last returned message. So messages keep their order.

type idState uint8

const (
	idFree idState = iota
	idHeld
	idForwarded
	idTaken
)

// formerHost is guarded by the route's lock, but only the shard's turn changes its fields.
type formerHost struct {
	Former
	inbox  actor.PID
	queue  *forward.Queue[Message]
	target forward.Target[Message]

	ids    map[string]idState // nil until the holder has answered
	taken  []string
	fenced bool // the forwarded messages for taken have arrived
}

// holders are the former hosts on which entities of a shard linger.
type formerHosts []*formerHost

// formerHostOf returns the holder that has an id, or nil.
func (all formerHosts) formerHostOf(id string) (*formerHost, idState) {
	for _, h := range all {
		if state := h.ids[id]; state != idFree {
			return h, state
		}
	}
	return nil, idFree
}

func (all formerHosts) isHeld(id string) bool {
	_, state := all.formerHostOf(id)
	return state != idFree
}

// mayBeHeld reports whether an entity may still run on a former host.
func (all formerHosts) mayBeHeld(id string) bool { return all.isHeld(id) || all.awaitsIDs() }

func (all formerHosts) awaitsIDs() bool {
	return slices.ContainsFunc(all, func(h *formerHost) bool { return h.ids == nil })
}

// forward passes a message to the holder.
func (h *formerHost) forward(m Message) error {
	m.mark = hopsLingering
	return joinRetry(h.queue.Pass(m, m.MayBlock))
}

func (h *formerHost) has(id string) bool { return h.ids[id] != idFree }
