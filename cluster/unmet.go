package cluster

import (
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/clustered/ended"
	"github.com/troupe-go/troupe/internal/clustered/remoteaccess"
	"github.com/troupe-go/troupe/internal/gossip"
	"github.com/troupe-go/troupe/remote"
)

const (
	// unmetWait is how long a watched node that isn't a member has to answer for the first time. The
	// same limit applies between systems without a cluster.
	unmetWait = 30 * time.Second
	// unmetCheckEvery is the longest interval between two checks of such a node.
	unmetCheckEvery = time.Second
)

// unmetFacts holds what this node knows about an incarnation that has never answered it.
type unmetFacts struct {
	member  bool // it is a member of this node's zone
	buried  bool // it has a tombstone in some zone
	watched bool // a local actor or ask watches one of its actors
	// seesAll is set if this node would know the incarnation if it were a member.
	seesAll bool
}

// unmetVerdict is the result of [unmetSilence.judge].
type unmetVerdict uint8

const (
	unmetUndecided unmetVerdict = iota // check again later
	unmetMember                        // the member's removal will end its watches
	unmetDead                          // quarantine the incarnation, which ends its watches
)

// unmetSilence measures how long an incarnation has failed to answer.
type unmetSilence struct {
	length    time.Duration
	checkedAt time.Time // time of the last check, or zero if the silence didn't count then
}

// judge decides what to do about the incarnation, and returns the updated measurement.
func (s unmetSilence) judge(now time.Time, f unmetFacts) (unmetSilence, unmetVerdict) {
	switch {
	case f.member:
		return unmetSilence{}, unmetMember
	case f.buried:
		return unmetSilence{}, unmetDead
	case !f.watched || !f.seesAll:
		// Start over, so that a node behind a partition gets the whole time once that has healed.
		return unmetSilence{}, unmetUndecided
	case !s.checkedAt.IsZero():
		// A very late check means that this process was paused, and couldn't have heard an answer.
		s.length += min(now.Sub(s.checkedAt), 2*unmetCheckEvery)
	}
	s.checkedAt = now
	if s.length >= unmetWait {
		return s, unmetDead
	}
	return s, unmetUndecided
}

// unmetNodes ends the watches of incarnations that were removed before this node joined. This node
// never sees their removal, so the watches would otherwise last for remote.Config.GiveUpAfter.
//
// It is part of the daemon. An entry exists only while remoting queues system messages for the
// incarnation, so the limits of those queues bound the list too.
type unmetNodes struct {
	remote  *remote.Remote
	peers   remoteaccess.Handle
	zoned   bool
	waiting []unmetNode
}

type unmetNode struct {
	ended.Unmet
	silence unmetSilence
}

// unmetDue is the timer message for the next check. The timer runs only while there are entries.
type unmetDue struct{}

// receive handles an [ended.Unmet] or an [unmetDue]. others are the cluster's other zones.
func (u *unmetNodes) receive(ctx *actor.Context, v membership.View, others []membership.Zone) {
	if m, ok := ctx.Message().(ended.Unmet); ok {
		u.waiting = append(u.waiting, unmetNode{Unmet: m})
	}
	// With zones, a silent node may have joined another zone behind a partition.
	seesAll := !u.zoned && len(others) == 0 && v.SelfMember().Status.IsUp() && len(v.Unreachable()) == 0
	var undecided []unmetNode
	next := unmetCheckEvery
	for _, n := range u.waiting {
		if u.peers.PeerUID(n.Node.Addr) == n.Node.UID {
			continue // it has answered, and the event is still on its way
		}
		f := unmetFacts{watched: n.IsWatched(), seesAll: seesAll}
		_, f.member = v.Member(n.Node)
		f.buried = gossip.StateOf(v.State).Buried(n.Node) || slices.ContainsFunc(others, func(z membership.Zone) bool { return gossip.StateOf(z.State).Buried(n.Node) })
		var verdict unmetVerdict
		n.silence, verdict = n.silence.judge(ctx.Now(), f)
		switch verdict {
		case unmetUndecided:
			undecided, next = append(undecided, n), min(next, unmetWait-n.silence.length)
		case unmetDead:
			if !f.buried {
				ctx.Log().Info().Stringer("node", n.Node).Dur("waited", unmetWait).
					Msg("a watched node counts as dead, because it isn't a member and has never answered")
			}
			u.remote.Quarantine(n.Node.Addr, n.Node.UID)
		}
	}
	u.waiting = undecided
	if len(undecided) > 0 {
		ctx.AfterKey(unmetDue{}, next, unmetDue{})
	}
}

// forget removes the entry of n, which has answered or is gone.
func (u *unmetNodes) forget(n membership.Node) {
	u.waiting = slices.DeleteFunc(u.waiting, func(w unmetNode) bool { return w.Node == n })
}
