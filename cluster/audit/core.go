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
	// alarmAfter is how long two nodes must run the same thing before it is an alarm. A singleton that
	// notices an older one and stops again may take some seconds.
	alarmAfter = 30 * time.Second
	// maxAlarms limits the alarms of one round. The others follow in later rounds.
	maxAlarms = 10
	// maxClaims limits what the auditor compares in one round.
	maxClaims = 1 << 20
)

// Owner is a node that runs something under an epoch.
type Owner struct {
	Node  membership.Node
	Epoch actor.Epoch
}

// ClaimedTwice says that two nodes run the same singleton or shard. It is published on the
// system of the auditor, the oldest member; see [actor.Subscribe].
type ClaimedTwice struct {
	// What has two owners, such as "singleton clerk" or "sharding counter".
	What string
	// Shard is the number of the shard; -1 if there are no shards.
	Shard int
	// Older is the owner with the older epoch. Journals and guards refuse what it writes,
	// once Newer has written.
	Older, Newer Owner
}

// String names what is claimed, and both owners.
func (c ClaimedTwice) String() string {
	what := c.What
	if c.Shard >= 0 {
		what = fmt.Sprintf("%s, shard %d,", what, c.Shard)
	}
	return fmt.Sprintf("%s runs on two nodes: %v with epoch %v, and %v with epoch %v",
		what, c.Older.Node, c.Older.Epoch, c.Newer.Node, c.Newer.Epoch)
}

// core compares the claims of all nodes, round by round. A grant has one epoch, begins
// once and ends once. So if an owner makes the same claim in two rounds, it has also made
// it in between, and the answers needn't be of the same moment.
type core struct {
	round  uint64
	began  time.Time // when the nodes were asked in this round
	claims []claimed // heard in this round
	open   map[ClaimedTwice]suspicion
}

type claimed struct {
	what  string
	shard int
	Owner
}

type suspicion struct {
	since time.Time // both claims were made before
	told  bool
}

// receiveReport takes an answer. Those to earlier rounds are ignored: what they say may be over.
func (c *core) receiveReport(r report) {
	if r.Round != c.round {
		return
	}
	for _, x := range r.Claims[:min(len(r.Claims), maxClaims-len(c.claims))] {
		c.claims = append(c.claims, claimed{r.What, x.Shard, Owner{r.From, x.Epoch}})
	}
}

// next ends a round and begins another. It returns the new alarms. Claims of nodes that
// don't count any more are ignored.
func (c *core) next(now time.Time, counts func(membership.Node) bool) (alarms []ClaimedTwice) {
	open := map[ClaimedTwice]suspicion{}
	for _, twice := range c.compare(counts) {
		s, known := c.open[twice]
		if !known {
			s.since = now
		}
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

// compare returns what more than one node has claimed in this round, in order.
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

// reset forgets everything, because another node is the auditor. Late answers still don't
// count.
func (c *core) reset() { *c = core{round: c.round + 1} }
