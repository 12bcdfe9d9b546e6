package host

import (
	"slices"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/messaging/forward"
	"github.com/troupe-go/troupe/internal/warm"
)

// formerHost is a linger group as the shard's next host sees it. Only the shard's actor changes its
// fields, so it may read them without a lock. Senders read ids, which therefore changes only under
// the route's lock.
type formerHost struct {
	Former
	inbox  actor.PID
	queue  *forward.Queue[Message] // messages on their way to lingering entities
	target forward.Target[Message] // sends the queued messages to the former host

	ids     map[string]idState // the lingering entities; nil until the former host has answered
	taken   []string           // ids of the entities whose state is idTaken
	arrived bool               // set once the former host has received all messages forwarded to the taken entities

	assembly warm.Assembly // receives the warm states of the taken entities, under the route's lock
}

// idState is the state of a lingering entity at the shard's next host. The request to take an entity
// follows the arrival of its last forwarded message, and the answer follows the arrival of the last
// message that the former host returns. So the entity's messages keep their order.
type idState uint8

const (
	idFree      idState = iota // the former host doesn't have the entity, so it may start here
	idHeld                     // it runs on the former host, and its messages wait here
	idForwarded                // it has long work there, so its messages are forwarded to it
	idTaken                    // it has stopped; its messages wait behind those that are returned
)

func (h *formerHost) has(id string) bool { return h.ids[id] != idFree }

// forward sends a message to a lingering entity.
func (h *formerHost) forward(m Message) error {
	m.mark = hopsLingering
	return joinRetry(h.queue.Pass(m, m.MayBlock))
}

// formerHosts lists the nodes on which entities of a shard linger.
type formerHosts []*formerHost

// formerHostOf returns the former host on which an entity lingers, or nil.
func (all formerHosts) formerHostOf(id string) (*formerHost, idState) {
	for _, h := range all {
		if state := h.ids[id]; state != idFree {
			return h, state
		}
	}
	return nil, idFree
}

// isHeld reports whether an entity is known to linger on a former host.
func (all formerHosts) isHeld(id string) bool {
	_, state := all.formerHostOf(id)
	return state != idFree
}

// mayBeHeld reports whether an entity may still run on a former host.
func (all formerHosts) mayBeHeld(id string) bool { return all.isHeld(id) || all.awaitsIDs() }

// awaitsIDs reports whether a former host has yet to name its lingering entities.
func (all formerHosts) awaitsIDs() bool {
	return slices.ContainsFunc(all, func(h *formerHost) bool { return h.ids == nil })
}

// isTaking reports whether entities are being collected from a former host.
func (all formerHosts) isTaking() bool {
	return slices.ContainsFunc(all, func(h *formerHost) bool { return len(h.taken) > 0 })
}

// take stops forwarding the messages for entities that have stopped on the former host.
func (h *formerHost) take(ended []string) {
	for _, id := range ended {
		if h.has(id) {
			h.ids[id], h.taken = idTaken, append(h.taken, id)
		}
	}
	h.arrived = false
}
