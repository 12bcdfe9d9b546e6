package host

import (
	"fmt"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/clustered/failover"
	"github.com/troupe-go/troupe/internal/clustered/suspicion"
	"github.com/troupe-go/troupe/sharding/internal/handoff"
)

// The region directs the routes through the methods in this file.

// Hold makes this node's messages for a shard wait until [Table.Open]. When it returns, each
// earlier message has been sent, or is still buffered, so the region can then send the hand-off's
// marker, which tells the shard's host that no more messages follow.
func (t *Table) Hold(shard uint32) { t.routes[shard].hold() }

// Open sends the buffered and all later messages for a shard to the inbox target, or to the hosted
// shard if target is zero.
func (t *Table) Open(shard uint32, target actor.PID) { t.routes[shard].open(target) }

// Close drops the buffered and all later messages for a shard.
func (t *Table) Close(shard uint32) { t.discard(t.routes[shard].close()) }

// RecordLeaseLoss records that the lease of a hosted shard has expired.
func (t *Table) RecordLeaseLoss(shard uint32) { t.routes[shard].recordLeaseLoss() }

// Exclude makes the table refuse the messages for all shards without a known home, including those
// that are already buffered. Exclude(nil) reverses that.
func (t *Table) Exclude(why error) {
	if why == nil {
		t.excluded.Store(nil)
		return
	}
	t.excluded.Store(&why)
	for i := range t.routes {
		t.refuseAll(t.routes[i].takeQueued(), why)
	}
}

// NoteGrant records the home of a shard, and the epoch of its grant. A host that has lost its lease
// may be granted the same shard again. Only the epoch then shows that its former entities will no
// longer answer.
func (t *Table) NoteGrant(shard uint32, home membership.Node, epoch actor.Epoch) {
	t.routes[shard].noteGrant(home, epoch)
}

// Peers returns the hosts to which the routes lead.
func (t *Table) Peers() *failover.Peers { return t.peers }

// Commands returns this node's settings for repeating commands after a host has failed.
func (t *Table) Commands() failover.Commands { return t.settings.Commands }

// Suspect sets the nodes that currently don't answer. Messages for their shards are held.
func (t *Table) Suspect(set suspicion.Set) {
	wasCalm := t.peers.IsStable(t.now())
	t.peers.Suspect(set)
	if !wasCalm || len(set) > 0 {
		t.Review()
	}
}

// Review holds or releases the messages of each route, depending on whether its host is suspected,
// and repeats the asks that are due. It returns the shards whose messages wait for a new home.
func (t *Table) Review() (waiting []uint32) {
	t.peers.Review()
	for i := range t.routes {
		if t.routes[i].review() {
			waiting = append(waiting, uint32(i))
		}
	}
	return waiting
}

// IsCalm reports whether no route needs a [Table.Review].
func (t *Table) IsCalm(now time.Time) bool { return t.exempt.Load() == 0 && t.peers.IsStable(now) }

// StopHolding passes the messages that are held for suspected hosts to their connections, because
// this node can't wait any longer. Nothing is held afterwards, so further calls do nothing.
func (t *Table) StopHolding() {
	if !t.peers.StopHolding() {
		return
	}
	t.Review()
	for i := range t.routes {
		t.routes[i].settle(func(membership.Node) bool { return true })
	}
}

// Settle sends a host the messages that were being held for it when the hand-off of their shard
// began. They can't wait for the shard's next home, because there is none if all nodes stop. Settle
// returns false while the host is still suspected; the marker of the hand-off must then wait too.
func (t *Table) Settle(host membership.Node) (settled bool) {
	settled = true
	for i := range t.routes {
		settled = t.routes[i].settle(func(n membership.Node) bool { return n == host }) && settled
	}
	return settled
}

// refuseLateAsks fails the asks from other nodes that wait here because of some fault, and that time
// out before the given time. Only this node can tell their askers the cause.
func (t *Table) refuseLateAsks(before time.Time) {
	if t.Waiting() == 0 {
		return
	}
	noHome := t.region.WhyNoHome()
	for i := range t.routes {
		for _, late := range t.routes[i].takeLateAsks(before, noHome) {
			if len(late.asks) > 0 {
				t.refuseAll(late.asks, fmt.Errorf("%w: %v", actor.ErrTimeout, late.cause))
			}
		}
	}
}

// reclaimPermits gives the entities of one linger group a deadline if lingering entities hold all
// permits of EntitiesMax. No other entity could start otherwise.
func (t *Table) reclaimPermits() {
	needed := t.capacity.available() <= 0
	t.eachSet(func(s *entitySet) {
		if needed && s.handOff.Lingers() && s.any(func(r *record) bool { return r.life.HasPermit() }) {
			s.pid.Tell(handoff.Hurry)
			needed = false
		}
	})
}
