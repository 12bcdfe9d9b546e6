package receptionist

import (
	"maps"
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/base/ending"
	"github.com/troupe-go/troupe/internal/messaging/ref"
	"github.com/troupe-go/troupe/internal/stopping/transit"
)

// A stream notices a lost publication by the stamp on the next one; see directory.Tally. There may
// be no next one, so the replicator also reports each changed tally every maintainEvery, until the
// other node has confirmed it. The reports go to the relay, and so arrive after the publications
// that they count.
const (
	// maxTallies is the number of tallies in one message, which keeps it within a frame.
	maxTallies = 256
	// sealAfter is how long a node that has left continues to send publications while its actors
	// stop. The rest of transit.LastMessagesWithin is for the final tallies.
	sealAfter = transit.LastMessagesWithin / 2
	// lastFlushWithin is how long a stopping node waits until its last publications and its final
	// tallies have been read. The limit is reached only if a member doesn't respond.
	lastFlushWithin = 500 * time.Millisecond
)

// sealDue tells the replicator of a node that has left that the time sealAfter has passed.
type sealDue struct{}

// sendUnlessFull sends msg, unless the connection is full, and reports whether it did. It is for
// messages that are repeated anyway, so it neither waits nor causes a dead letter in that case.
func sendUnlessFull(to actor.PID, msg any, from actor.PID) (sent bool) {
	_, err := ref.Pass(to, ref.Envelope{Msg: msg, From: from, MayBlock: true, AtOnce: true})
	return err == nil
}

// reportTallies calls send with the tallies that other members have yet to confirm.
func (r *replicator) reportTallies(send func(relay actor.PID, m tallies)) {
	byNode := r.dir.UnconfirmedTallies()
	for _, uid := range slices.Sorted(maps.Keys(byNode)) {
		member, doubted := r.members.all[uid], r.members.forDirectory.Doubted[uid]
		if !member.Reachable && !doubted {
			continue
		}
		relay := r.actorAt(member.Node, relayPath)
		if doubted && !access.System(r.sys).Refs.IsReady(relay) {
			continue // without a connection, the reports would only pile up
		}
		for batch := range slices.Chunk(byNode[uid], maxTallies) {
			send(relay, tallies{Publisher: r.self.UID, Tallies: batch})
		}
	}
}

// maintainTallies reports this node's tallies, and gives up on those of former members.
func (r *replicator) maintainTallies(ctx *actor.Context) {
	r.reportTallies(func(relay actor.PID, m tallies) { sendUnlessFull(relay, m, ctx.Self()) })
	// A node that has left may still send its final tallies.
	r.dir.ForgetPublishers(transit.LastMessagesWithin, func(uid uint64) bool {
		_, member := r.members.all[uid]
		return member
	})
}

// reportLateTopics tells the members to which topics this node has published while it was leaving,
// and reports whether it has sent anything.
func (r *replicator) reportLateTopics() (sent bool) {
	m := lateTopics{Publisher: r.self.UID, Topics: r.dir.TakeLateTopics()}
	if m.Topics == nil {
		return false
	}
	presence := presenceElement()
	for _, uid := range slices.Sorted(maps.Keys(r.peers)) {
		if member := r.members.all[uid]; member.Reachable && r.peers[uid].counts[presence] > 0 {
			r.actorAt(member.Node, relayPath).Tell(m)
			sent = true
		}
	}
	return sent
}

// PostStop sends the final tallies. The program's actors have stopped by now, so the streams on
// other nodes can stay open if they have received everything.
func (r *replicator) PostStop(*actor.Context) {
	if !r.sys.Stopping() { // the replicator is about to restart
		return
	}
	unread := r.dir.Seal()
	if !hasLeft(r.cluster) { // no member accepts this node's messages
		return
	}
	unread = r.reportLateTopics() || unread
	r.reportTallies(func(relay actor.PID, m tallies) {
		relay.Tell(m)
		unread = true
	})
	if unread { // the process may exit as soon as its actors have stopped
		ctx := ending.New()
		limit := r.sys.Clock().AfterFunc(lastFlushWithin, func() { ctx.End(actor.ErrTimeout) })
		defer limit.Stop()
		_ = r.cluster.Remote().Flush(ctx) // remoting counts what is lost, and the streams end
	}
}
