package roll

import (
	"slices"
	"time"

	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/clustered/pause"
)

// doubtFor is how long a member looks for a successor after an absence. A node that has formed its
// cluster at the last moment needs a few rounds to appear in the list of members.
const doubtFor = RecallFor

// absence is the state with which a member notices that it hasn't answered calls for a while, because
// it was paused or couldn't use the database. A waiting replica may have formed a cluster meanwhile.
// The two have no seed in common, and may even be on separate networks, so they would never meet.
type absence struct {
	roundAt    time.Time // when the member last completed a round without an error; zero before the first
	doubtUntil time.Time // when the search for a successor ends
	isUnread   bool      // whether the list of members has yet to be read after the absence

	neverYields bool // see [Members]
}

// noteRound records a round without an error.
func (a *absence) noteRound(now time.Time) {
	if a.isOngoing(now) {
		a.doubtUntil, a.isUnread = now.Add(doubtFor), true
	}
	a.roundAt = now
}

func (a *absence) isOngoing(now time.Time) bool {
	return !a.roundAt.IsZero() && pause.Elapsed(a.roundAt, now) > pausedAfter
}

// mayBeReplaced reports whether this node is the only member of its cluster, and has just been absent.
// With discovery through the database, the two clusters meet instead, and compare themselves.
func (c *Core) mayBeReplaced(now time.Time) bool {
	a := &c.member.absence
	return !c.discovers && !a.neverYields && len(c.member.lister.members) == 1 && (a.isOngoing(now) || now.Before(a.doubtUntil))
}

// mayShareEntry reports whether this node's entry on the roll may stand for a successor with the same
// address, which the node has had no chance to find. Deleting the entry would let the next process
// form a cluster beside that successor.
func (c *Core) mayShareEntry(now time.Time) bool {
	a := &c.member.absence
	return !c.discovers && len(c.member.lister.members) <= 1 && (a.isOngoing(now) || a.isUnread && now.Before(a.doubtUntil))
}

// successorIn returns a node that has replaced this one, according to the list of members that has
// just been read. Only a member writes that list, and only a member of another cluster omits this node.
func (c *Core) successorIn(now time.Time, list []listedMember) (_ membership.Node, found bool) {
	isSelf := func(m listedMember) bool { return m.Node == c.node }
	if !c.mayBeReplaced(now) || !c.member.lister.wasListed || len(list) == 0 || slices.ContainsFunc(list, isSelf) {
		return membership.Node{}, false
	}
	return list[0].Node, true
}
