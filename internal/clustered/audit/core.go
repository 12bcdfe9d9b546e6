package audit

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
)

const (
	// alarmAfter is how long two nodes must run the same singleton or shard before the audit
	// reports it. The delay allows for a duplicate singleton that detects an older instance, and
	// takes some seconds to stop.
	alarmAfter = 30 * time.Second
	// maxAlarms is the maximum number of duplicates that one audit round reports. Further
	// duplicates are reported in later rounds.
	maxAlarms = 10
	// maxClaims is the maximum number of ownership claims that the auditor compares in one round.
	// Further claims are ignored.
	maxClaims = 1 << 20
)

// Owner is a node that runs a singleton or shard, together with the epoch of its ownership.
type Owner struct {
	Node  membership.Node
	Epoch actor.Epoch
}

// ClaimedTwice reports that two nodes run the same singleton or shard. It is published in the actor
// system of the oldest member; see [actor.Subscribe].
type ClaimedTwice struct {
	// What names the component that has two owners, such as "singleton clerk" or "sharding
	// counter".
	What string
	// Shard is the number of the shard, or -1 for a component without shards, such as a singleton.
	Shard int
	// Older and Newer are the two owners, ordered by epoch. Once Newer has written, journals and
	// fencing guards refuse the writes of Older.
	Older, Newer Owner
}

// String describes the duplicated singleton or shard and both its owners.
func (c ClaimedTwice) String() string {
	what := c.What
	if c.Shard >= 0 {
		what = fmt.Sprintf("%s, shard %d,", what, c.Shard)
	}
	return fmt.Sprintf("%s runs on two nodes: %v with epoch %v, and %v with epoch %v",
		what, c.Older.Node, c.Older.Epoch, c.Newer.Node, c.Newer.Epoch)
}

// core compares the ownership claims of all nodes, round by round. Each epoch belongs to one
// uninterrupted period of ownership, so a node that reports the same epoch in two rounds was also
// the owner in between. Overlaps can therefore be proved although the nodes answer at different
// times.
type core struct {
	round  uint64
	began  time.Time // when the questions of the current audit round were sent
	claims []claimed // ownership claims received in the current audit round
	open   map[ClaimedTwice]suspicion
}

type claimed struct {
	what  string
	shard int
	Owner
}

// suspicion tracks a singleton or shard that two nodes have claimed in every recent round. told is
// set once it has been reported.
type suspicion struct {
	since time.Time // end of the first audit round in which both nodes claimed ownership
	told  bool
}

// receiveReport adds the claims in r to the current round. It ignores a report for an earlier
// round, because the sender may have stopped being the owner since.
func (c *core) receiveReport(r report) {
	if r.Round != c.round {
		return
	}
	for _, x := range r.Claims[:min(len(r.Claims), maxClaims-len(c.claims))] {
		c.claims = append(c.claims, claimed{r.What, x.Shard, Owner{r.From, x.Epoch}})
	}
}

// next finishes the current audit round and begins another. It returns the duplicates that have
// lasted for alarmAfter and haven't been reported yet. It ignores the claims of nodes for which
// counts returns false.
func (c *core) next(now time.Time, counts func(membership.Node) bool) (alarms []ClaimedTwice) {
	open := map[ClaimedTwice]suspicion{}
	for _, twice := range c.compare(counts) {
		s, known := c.open[twice]
		if !known {
			s.since = now
		}
		// The first claims were made before s.since, and the latest ones after c.began, so both
		// nodes were owners throughout that interval.
		if !s.told && c.began.Sub(s.since) >= alarmAfter && len(alarms) < maxAlarms {
			s.told = true
			alarms = append(alarms, twice)
		}
		open[twice] = s
	}
	c.open, c.claims = open, c.claims[:0]
	c.round, c.began = c.round+1, now
	return alarms
}

// compare returns the singletons and shards that more than one node has claimed in this round,
// sorted by name and shard. It ignores nodes for which counts returns false.
func (c *core) compare(counts func(membership.Node) bool) (found []ClaimedTwice) {
	claims := slices.DeleteFunc(c.claims, func(x claimed) bool { return !counts(x.Node) })
	slices.SortFunc(claims, func(a, b claimed) int {
		return cmp.Or(cmp.Compare(a.what, b.what), cmp.Compare(a.shard, b.shard), a.Epoch.Compare(b.Epoch), a.Node.Compare(b.Node))
	})
	for i := 1; i < len(claims); i++ {
		a, b := claims[i-1], claims[i]
		if a.what == b.what && a.shard == b.shard && a.Node != b.Node {
			found = append(found, ClaimedTwice{What: a.what, Shard: a.shard, Older: a.Owner, Newer: b.Owner})
		}
	}
	return found
}

// reset discards all collected claims when this node isn't the auditor. It advances the round
// number, so that late answers are still ignored.
func (c *core) reset() { *c = core{round: c.round + 1} }
