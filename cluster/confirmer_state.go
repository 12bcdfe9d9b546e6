package cluster

import (
	"maps"
	"slices"
	"time"

	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/clustered/pause"
)

// uptime is a point in the life of a process. Unlike the monotonic clock, it includes the time for
// which the machine has slept, and unlike the wall clock, it never goes back. The zero value precedes
// all events.
type uptime time.Duration

// maxUptimeStep limits one step of an [uptime], so that a wall clock that is set forward by decades
// can't make it overflow. A pause of this length is treated like any longer one.
const maxUptimeStep = 24 * time.Hour

// pauseLimits holds the times that determine how a node reacts to a pause of its process.
type pauseLimits struct {
	// tick is the longest time between two turns of a heartbeat actor that isn't delayed.
	tick time.Duration
	// harmless is the longest pause in which the node can't have been replaced, even if an operator
	// downed it at once. It is shorter than the removal margin.
	harmless time.Duration
	// deadAfter is the shortest silence after which the downing strategy can have downed the node.
	// It is 0 if automatic downing is off.
	deadAfter time.Duration
}

// confirmerState decides whether this node can be sure that it hasn't been replaced, from the gaps
// between the turns of the heartbeat actor and from the heartbeats that its peers have answered. It
// does no I/O; a [confirmer] drives it.
//
// A node that runs without delays needs no answers: if it is cut off, it downs itself before the
// removal margin has passed. A delay voids that guarantee, so the node's entities and singletons
// wait in these cases:
//
//   - After a pause that is longer than deadAfter, until all peers have answered. Peers that are
//     unreachable needn't answer if the others form a binding quorum.
//   - After a shorter pause that isn't harmless, until a quorum has answered.
//   - After any other delay, if the last answers are older than deadAfter, until there are new ones.
//
// An answer is dated at the time when its heartbeat was sent, because it may have waited in a socket
// during the pause. Every wait also ends when the silent peers, or this node, are downed.
type confirmerState struct {
	limits pauseLimits
	quorum quorum
	view   membership.View
	peers  []membership.Node

	clock time.Time // the clocks' reading at the last call of advance
	now   uptime
	// answered holds when the latest heartbeat that each peer has answered was sent.
	answered map[membership.Node]uptime

	// Each of these three is the end of the latest delay of its kind, and is reset to 0 when the
	// necessary peers have answered.
	longPauseEnd, shortPauseEnd, delayEnd uptime
	// excused lists the peers that needn't answer after a long pause, because they were unreachable
	// before it and will never be downed automatically.
	excused []membership.Node
}

func newConfirmerState(limits pauseLimits, q quorum) *confirmerState {
	return &confirmerState{limits: limits, quorum: q, answered: map[membership.Node]uptime{}}
}

// advance must be called at the start of each turn. It returns the length of the pause that has
// just ended, or 0 if there was at most a harmless one.
func (s *confirmerState) advance(clock time.Time) (paused time.Duration) {
	var gap time.Duration
	if !s.clock.IsZero() {
		gap = pause.Elapsed(s.clock, clock)
	}
	// Each turn gets its own time, so that "later" is meaningful even if the clock is coarse.
	s.clock, s.now = clock, s.now+uptime(min(max(gap, 1), maxUptimeStep))
	if len(s.peers) == 0 {
		return 0
	}
	if gap > s.limits.tick+pausedFrom {
		s.noteDelay()
	}
	switch {
	case gap <= s.limits.harmless:
		return 0
	case gap <= s.limits.deadAfter:
		s.shortPauseEnd = s.now
	default:
		if s.limits.deadAfter == 0 && s.longPauseEnd == 0 {
			s.excused = s.unreachable()
		}
		s.longPauseEnd = s.now
	}
	return gap
}

// noteDelay records that this node's failure detector may be late.
func (s *confirmerState) noteDelay() {
	if s.limits.deadAfter > 0 {
		s.delayEnd = s.now
	}
}

func (s *confirmerState) setView(v membership.View) {
	s.view, s.peers = v, peersOf(v)
	maps.DeleteFunc(s.answered, func(n membership.Node, _ uptime) bool { return !s.isPeer(n) })
}

func (s *confirmerState) isPeer(n membership.Node) bool {
	m, isMember := s.view.Member(n)
	return isMember && isPeerIn(s.view, m)
}

// heard records that n has answered a heartbeat that was sent at the given time.
func (s *confirmerState) heard(n membership.Node, sent uptime) {
	if sent <= s.now && sent > s.answered[n] && s.isPeer(n) {
		s.answered[n] = sent
	}
}

// uptimeAt converts an earlier reading of the clocks. If the wall clock has been set forward since,
// the result is too early, which is the safe direction.
func (s *confirmerState) uptimeAt(t time.Time) uptime {
	return s.now - uptime(pause.Elapsed(t, s.clock))
}

// answeredSince returns a test for whether a peer has answered a heartbeat from the time t or later.
func (s *confirmerState) answeredSince(t uptime) func(membership.Node) bool {
	return func(n membership.Node) bool { return s.answered[n] >= max(t, 1) }
}

func (s *confirmerState) hasQuorumSince(t uptime) bool {
	return s.quorum.isMet(s.view, s.peers, s.answeredSince(t))
}

// wasMemberAt reports whether the answers show that the strategy hadn't downed this node at time t.
func (s *confirmerState) wasMemberAt(t uptime) bool {
	if s.quorum.isBinding {
		return s.hasQuorumSince(t)
	}
	return isTrueOfAll(s.peers, s.answeredSince(t))
}

func (s *confirmerState) unreachable() (nodes []membership.Node) {
	for _, m := range s.view.Unreachable() {
		nodes = append(nodes, m.Node)
	}
	return nodes
}

// hasSurvivedLongPause reports whether enough peers have answered since the last long pause.
func (s *confirmerState) hasSurvivedLongPause() bool {
	hasAnswered := s.answeredSince(s.longPauseEnd)
	haveAllAnsweredExcept := func(exempt []membership.Node) bool {
		return isTrueOfAll(s.peers, func(n membership.Node) bool { return hasAnswered(n) || slices.Contains(exempt, n) })
	}
	return haveAllAnsweredExcept(s.excused) || haveAllAnsweredExcept(s.unreachable()) && s.wasMemberAt(s.longPauseEnd)
}

// hasDoubts reports whether the node has been delayed, and still needs answers because of that.
func (s *confirmerState) hasDoubts() bool {
	return s.longPauseEnd != 0 || s.shortPauseEnd != 0 || s.delayEnd != 0
}

// workTime returns for how long from now entities and singletons may work without another turn of
// the heartbeat actor, or 0 if they must wait. monitored lists the receivers of regular heartbeats.
func (s *confirmerState) workTime(monitored []membership.Node) time.Duration {
	if s.longPauseEnd != 0 && s.hasSurvivedLongPause() {
		s.longPauseEnd, s.excused = 0, nil
	}
	if s.shortPauseEnd != 0 && s.hasQuorumSince(s.shortPauseEnd) {
		s.shortPauseEnd = 0
	}
	if s.delayEnd != 0 && s.wasMemberAt(s.delayEnd) {
		s.delayEnd = 0
	}
	switch {
	case s.longPauseEnd != 0 || s.shortPauseEnd != 0:
		return 0
	case s.limits.deadAfter == 0 || s.hasRecentAnswers(monitored):
		return s.limits.harmless
	case s.delayEnd != 0:
		return 0
	}
	// The node may be cut off, and about to down itself. No delay is harmless now.
	return min(s.limits.tick+pausedFrom, s.limits.harmless)
}

// hasRecentAnswers reports whether the strategy can't have downed this node yet. In a large cluster,
// only the monitored peers answer regularly, so they stand for the rest as long as all of them do.
func (s *confirmerState) hasRecentAnswers(monitored []membership.Node) bool {
	since := s.now - uptime(s.limits.deadAfter)
	hasAnswered := s.answeredSince(since)
	return isTrueOfAll(monitored, func(n membership.Node) bool { return hasAnswered(n) || !s.isPeer(n) }) || s.wasMemberAt(since)
}
