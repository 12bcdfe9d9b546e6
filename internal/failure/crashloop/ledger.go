package crashloop

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/base/doubling"
)

const (
	// alertFor is how long after a member's crash this node tells the other members about work
	// before repeating it, in case that work caused the crash. It outlasts the slowest takeover,
	// which is a broker's reassignment of a feed's partitions after 45 s.
	alertFor = time.Minute
	// maxCrashes is how many crashes a node remembers: enough to tell one crash from a series.
	maxCrashes = 2
	// maxGrowth limits the delay to this multiple of the first one, so that a fix takes effect soon.
	maxGrowth = 16
	// maxShortened is how many of an item's delays are shortened to fit its deadline. Shortening all
	// of them would let a harmful item crash hosts ever faster as its deadline approaches.
	maxShortened = 2
	// blameFor is how long an item is still remembered as a possible cause of crashes after its
	// delay has passed. It outlasts the backoffs of the components, so that the next attempt is
	// still announced.
	blameFor = 15 * time.Minute
	// itemsMax limits both the number of items that are blamed for crashes and the number of open
	// attempts on each node.
	itemsMax = 1 << 14
)

// ledger records recent crashes of members, the work that other members have in progress, and the
// work items that are suspected of causing a crash.
type ledger struct {
	firstDelay time.Duration

	silent      []membership.Node // currently suspected members, except those that are leaving
	silentSince map[membership.Node]time.Time
	lastFault   time.Time // when a member last fell silent or was found to have crashed
	lastDeath   time.Time // when the latest crashed member stopped answering
	crashes     []crash   // the latest maxCrashes crashes, newest first

	members map[membership.Node]*announcements
	// blamed holds the work items that were in progress on a node when it crashed. The key is
	// Item.Source, which names their origin, such as a projection.
	blamed map[string]*blame
}

// crash records when a member was found to have crashed.
type crash struct {
	uid uint64
	at  time.Time
}

// announcements holds the attempts that another member has in progress.
type announcements struct {
	seq uint64 // the sequence number of the member's latest report
	// open holds the work that the member has announced as in progress. The key is Item.Source,
	// which names its origin, such as a projection.
	open map[string]change
}

// blame records that an item was in progress at a crash.
type blame struct {
	Delay
	since   time.Time // when this node learned of the crash
	strikes int
	logged  bool
}

// delayFor returns the delay of an item whose work must be finished by deadline, which is zero if
// there is no such time. The item may be harmless, so its first delays take at most a quarter of
// the time that was left. No delay outlasts the deadline, when the work has to be given up.
func (b *blame) delayFor(deadline time.Time) Delay {
	delay := b.Delay
	if !deadline.After(b.since) {
		return delay
	}
	limit := deadline.Sub(b.since)
	if b.strikes <= maxShortened {
		limit = withJitter(limit/6, b.Blamed.Source, b.strikes)
	}
	delay.Until = b.since.Add(min(b.Until.Sub(b.since), limit))
	return delay
}

func newLedger(firstDelay time.Duration) ledger {
	return ledger{firstDelay: firstDelay, members: map[membership.Node]*announcements{}, blamed: map[string]*blame{}}
}

// onAlert reports whether work that starts now may have been taken over from a crashed member.
// Silence counts too, because work can move before its host is downed, as with LeaseFailover.
func (l *ledger) onAlert(now time.Time) bool {
	return len(l.silent) > 0 || len(l.crashes) > 0 && now.Sub(l.crashes[0].at) < alertFor
}

// recentCrashes returns the known crashes that happened less than alertFor ago.
func (l *ledger) recentCrashes(now time.Time) (recent []recentCrash) {
	for _, c := range l.crashes {
		if ago := now.Sub(c.at); ago < alertFor {
			recent = append(recent, recentCrash{c.uid, ago})
		}
	}
	return recent
}

// lostMembers returns the number of members that have crashed recently or are suspected. A member
// counts only once if this node suspects it and another node has reported its crash.
func (l *ledger) lostMembers(now time.Time) int {
	return len(l.silent) + len(slices.DeleteFunc(l.recentCrashes(now), func(c recentCrash) bool {
		return slices.ContainsFunc(l.silent, func(n membership.Node) bool { return n.UID == c.UID })
	}))
}

func (l *ledger) addCrash(c crash) {
	if slices.ContainsFunc(l.crashes, func(known crash) bool { return known.uid == c.uid }) {
		return
	}
	// If more than maxCrashes members crash together, the nodes remember different ones. Each report
	// makes a crash look younger by its own latency, so without a margin they would prolong each
	// other's alert for ever.
	if len(l.crashes) == maxCrashes && c.at.Sub(l.crashes[maxCrashes-1].at) < time.Second {
		return
	}
	l.crashes = append(l.crashes, c)
	slices.SortStableFunc(l.crashes, func(a, b crash) int { return b.at.Compare(a.at) })
	l.crashes = l.crashes[:min(len(l.crashes), maxCrashes)]
}

func (l *ledger) setSilent(now time.Time, silent []membership.Node) {
	since := map[membership.Node]time.Time{}
	for _, n := range silent {
		at, known := l.silentSince[n]
		if !known {
			at, l.lastFault = now, now
		}
		since[n] = at
	}
	l.silent, l.silentSince = silent, since
}

// hasLostMemberSince reports whether a member that was still responding at time at has since
// crashed or is now suspected.
func (l *ledger) hasLostMemberSince(at time.Time) bool {
	return l.lastDeath.After(at) || slices.ContainsFunc(l.silent, func(n membership.Node) bool { return l.silentSince[n].After(at) })
}

// crashed records the crash of n. It marks the work items that n had in progress as possible
// causes, and returns them. For the next alertFor, this node tells other members about work before
// attempting it, in case the work crashes this node too.
func (l *ledger) crashed(now time.Time, n membership.Node) []change {
	l.addCrash(crash{n.UID, now})
	l.lastFault = now
	if died := cmp.Or(l.silentSince[n], now); died.After(l.lastDeath) {
		l.lastDeath = died
	}
	var news []change
	if m := l.members[n]; m != nil {
		for _, source := range slices.Sorted(maps.Keys(m.open)) {
			news = append(news, l.strike(now, m.open[source]))
		}
	}
	delete(l.members, n)
	return news
}

// takeOver is called when this node is about to take over the work of source, such as a projection.
// If a suspected member has an item of that work in progress, takeOver assumes that the item
// crashed the member, and delays the item's retry. It returns the changes to report to other
// members.
//
// It acts on mere suspicion, because this node could repeat the item, and crash too, before the
// member is downed.
func (l *ledger) takeOver(now time.Time, source string) (news []change) {
	for _, n := range l.silent {
		if m := l.members[n]; m != nil {
			if attempt, open := m.open[source]; open {
				delete(m.open, source)
				news = append(news, l.strike(now, attempt))
			}
		}
	}
	return news
}

// strike records that the work item of attempt was in progress at one more crash, and returns the
// change to report to other members. It adds one to the count that the crashed node announced when
// it began the attempt, so a crash counts only once even if other members report it too.
func (l *ledger) strike(now time.Time, attempt change) change {
	c := change{Kind: itemBlamed, Item: attempt.Item, Strikes: max(attempt.Strikes, 0) + 1}
	c.Wait = l.delay(c.Item.Source, c.Strikes)
	l.record(now, c)
	return c
}

// delay returns how long to delay an item of source that is blamed for strikes crashes. The delay
// doubles with each crash.
func (l *ledger) delay(source string, strikes int) time.Duration {
	return withJitter(doubling.Pause(l.firstDelay, maxGrowth*l.firstDelay, strikes-1), source, strikes)
}

// withJitter adds up to 50 % to the delay d, so that items which were blamed together are retried at
// different times. The amount comes from a hash, so that all nodes agree.
func withJitter(d time.Duration, source string, strikes int) time.Duration {
	hash := sha256.Sum256(fmt.Append(nil, source, strikes))
	return d + time.Duration(binary.BigEndian.Uint64(hash[:])%uint64(d/2+1))
}

// record notes that the work item in c is suspected of causing a crash, and when it may be retried.
// It does nothing if the ledger already knows of that crash or of a later one.
func (l *ledger) record(now time.Time, c change) {
	next := &blame{Delay: Delay{Blamed: c.Item, Until: now.Add(c.Wait)}, since: now, strikes: c.Strikes}
	switch old := l.blamed[c.Item.Source]; {
	case old == nil:
		if len(l.blamed) >= itemsMax {
			return
		}
	case !old.Blamed.overlaps(c.Item):
		if next.Until.Before(old.Until) && c.Wait <= 0 {
			return
		}
	case c.Strikes <= old.strikes:
		// Another member is reporting a known crash, unless a new delay begins after the old one
		// has passed. A new crash can have such a low count if the crashed node didn't know of the
		// item's earlier crashes.
		if c.Wait <= 0 || now.Before(old.Until) {
			return
		}
		next.strikes = old.strikes
	}
	l.blamed[c.Item.Source] = next
}

// blameOf returns the record of the crash at which item was in progress, or nil if there is none.
func (l *ledger) blameOf(item Item) *blame {
	if b := l.blamed[item.Source]; b != nil && b.Blamed.overlaps(item) {
		return b
	}
	return nil
}

// received records the contents of r, a report from another member: the work that the member has
// begun or finished, the recent crashes that it knows of, and the work items that it blames for
// crashes.
func (l *ledger) received(now time.Time, from membership.Node, r report) {
	m := l.members[from]
	// If a report was lost, some of the member's attempts may have ended. Forget all of them, so
	// that a finished item is never blamed for a crash.
	if m == nil || r.Previous != m.seq {
		m = &announcements{open: map[string]change{}}
		l.members[from] = m
	}
	m.seq = r.Seq
	for _, c := range r.Crashes {
		l.addCrash(crash{c.UID, now.Add(-max(c.Ago, 0))})
	}
	for _, c := range r.Changes {
		switch c.Kind {
		case attemptBegun:
			if len(m.open) < 2*itemsMax { // a report may list the new attempts before the ended ones
				m.open[c.Item.Source] = c
			}
		case attemptEnded:
			delete(m.open, c.Item.Source)
		case itemBlamed:
			l.record(now, c)
		}
	}
}

// allBlamed returns the work items that are suspected of causing a crash, as entries of a report to
// other members.
func (l *ledger) allBlamed(now time.Time) (all []change) {
	for _, source := range slices.Sorted(maps.Keys(l.blamed)) {
		b := l.blamed[source]
		all = append(all, change{Kind: itemBlamed, Item: b.Blamed, Strikes: b.strikes, Wait: b.Until.Sub(now)})
	}
	return all
}

// expire forgets each work item that is suspected of causing a crash, once the duration blameFor
// has passed since the item's retry delay ended.
func (l *ledger) expire(now time.Time) {
	maps.DeleteFunc(l.blamed, func(_ string, b *blame) bool { return now.Sub(b.Until) >= blameFor })
}
