package core

import (
	"errors"
	"fmt"
	"slices"
	"time"
)

// chosen is the host that an operator has chosen for a shard.
type chosen struct {
	host  Node
	until time.Time
}

// chosenFor is how long a shard stays on the host that an operator has chosen, if the host can
// keep it. After that, the strategy decides again.
const chosenFor = time.Hour

// errNotReady is returned by [Coordinator.Move] while the coordinator can't start hand-offs yet.
var errNotReady = errors.New("the coordinator has just started, and is still finding out where the shards are; try again in a few seconds")

// Move starts moving shard id to the given host, at an operator's request. It fails if the
// coordinator isn't ready, the shard doesn't exist or is already moving, or the host can't accept
// shards.
func (c *Coordinator) Move(now time.Time, id uint32, to Node) error {
	if c.ended() || !c.active || !c.proxiesKnown(now) {
		return errNotReady
	}
	if id >= c.Shards {
		return fmt.Errorf("there is no shard %d, only 0 to %d", id, c.Shards-1)
	}
	if !slices.ContainsFunc(c.candidates(), func(h Host) bool { return h.Node == to }) {
		return fmt.Errorf("%s takes no shards: it lacks the role, drains, leaves or can't be reached", to.Addr)
	}
	s := &c.shards[id]
	if s.owner != nil && !s.stays() {
		return fmt.Errorf("shard %d is moving already; try again when it has arrived", id)
	}
	if c.chosen == nil {
		c.chosen = map[uint32]chosen{}
	}
	c.chosen[id] = chosen{to, now.Add(chosenFor)}
	switch {
	case s.owner == nil:
		s.reason = ByOperator
		c.place(now, id)
	case s.owner.node != to:
		c.begin(now, s.owner, []uint32{id}, ByOperator)
	}
	c.flush()
	return nil
}

// choice returns the index in hosts of the host that an operator has chosen for shard id. It
// returns -1 if no choice is in effect, or the chosen host isn't in hosts.
func (c *Coordinator) choice(now time.Time, id uint32, hosts []Host) int {
	wanted, ok := c.chosen[id]
	if !ok {
		return -1
	}
	if !now.Before(wanted.until) {
		delete(c.chosen, id)
		return -1
	}
	return slices.IndexFunc(hosts, func(h Host) bool { return h.Node == wanted.host })
}
