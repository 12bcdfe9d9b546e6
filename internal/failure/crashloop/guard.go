package crashloop

import (
	"container/list"
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/load/overload"
)

// ReplayFor is how long after a stream starts on a new host its items count as work that a crashed
// host may have attempted. Later items aren't announced to other members, so they run at full
// speed, and an unrelated crash doesn't delay them.
const ReplayFor = 10 * time.Second

const (
	// unansweredFor is how long a request may still crash its receiver after the ask has timed out.
	unansweredFor = 30 * time.Second
	// maxParts is the maximum number of parts into which a batch is split when it is retried after
	// a crash. Each part costs a round trip.
	maxParts = 64
)

// Guard decides when the components of one node may attempt an item of work. It delays items that
// were in progress when a host crashed, so that they don't crash one host after another. It is safe
// for concurrent use, and callers may hold their own locks. Without a cluster, it delays nothing.
type Guard struct {
	sys    *actor.System
	active atomic.Bool

	mu       sync.Mutex
	reporter actor.PID // actor that sends reports to other members; zero until Start
	view     membership.View
	// suspects lists all suspected nodes. Unlike ledger.silent, it includes those that are leaving
	// or are no longer members.
	suspects []membership.Node
	ledger   ledger
	// open holds this node's unfinished attempts at work that might crash a host, by the source of
	// the work (Item.Source).
	open map[string]*Attempt
	// byAge lists this node's unfinished attempts at work that might crash a host, oldest first.
	byAge  list.List
	unsent []change
	// announced opens when other members have been told of the work whose announcements are still
	// queued in Guard.unsent, or when the wait for them times out. That work may then begin. It is
	// nil if no work is waiting.
	announced *actor.Latch
}

// Messages from the guard to its reporter.
type (
	reportNow  struct{}
	reportSoon struct{}
)

// Of returns the guard of a system.
func Of(sys *actor.System) *Guard {
	g, err := actor.Extension(sys, func(*actor.System) (*Guard, error) { return &Guard{sys: sys}, nil })
	if err != nil { // timed out while another goroutine was creating the extension
		return &Guard{sys: sys}
	}
	return g
}

// Active reports whether crash-loop protection is currently in effect, so that work may have to be
// delayed, or announced to the other members before it runs. Components check it before they spend
// time on building an [Item].
func (g *Guard) Active() bool { return g.active.Load() }

// OnAlert reports whether a member is suspected or has crashed recently. Work that this node takes
// over from that member may have caused the crash. So while OnAlert is true, the caller must
// announce such work to the other members before attempting it; see [Guard.Begin].
func (g *Guard) OnAlert() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.ledger.onAlert(g.sys.Clock().Now())
}

// SeveralCrashes reports whether more than one member has crashed recently or is suspected.
func (g *Guard) SeveralCrashes() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.ledger.lostMembers(g.sys.Clock().Now()) > 1
}

// LastFault returns when a member last became suspected or was found to have crashed.
func (g *Guard) LastFault() time.Time {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.ledger.lastFault
}

// Check returns a Delay if the work item must wait because it was in progress when a host crashed,
// or nil if it may be attempted now. It logs each delay once.
func (g *Guard) Check(item Item) *Delay { return g.CheckWithDeadline(item, time.Time{}) }

// CheckWithDeadline is like [Guard.Check], for work that is given up at deadline. It shortens the
// delay so that harmless work can still finish in time. The zero time means no deadline.
func (g *Guard) CheckWithDeadline(item Item, deadline time.Time) *Delay {
	now := g.sys.Clock().Now()
	g.mu.Lock()
	b, delay := g.delayOf(now, item, deadline)
	if b == nil {
		g.mu.Unlock()
		return nil
	}
	// Don't log a very short remaining delay. Another node has already logged the delay and waited
	// for it, and only the difference between the nodes' timers is left.
	found, isRemainder := *b, b.Until.Sub(now) < g.ledger.firstDelay/20
	b.logged = true
	g.mu.Unlock()
	if !found.logged && !isRemainder {
		g.sys.Log().Error().Str("item", found.Blamed.Name).Int("strikes", found.strikes).Stringer("delay", delay.Until.Sub(now).Round(time.Millisecond)).
			Msg("another host has crashed while this item was in progress, so the next attempt is delayed (see CrashLoopDelay); " +
				"if the item is named again, it probably causes the crashes: fix its handler, or remove the item")
	}
	return &delay
}

// IsDelayed reports whether [Guard.Check] would return a Delay, and logs nothing.
func (g *Guard) IsDelayed(item Item) bool {
	now := g.sys.Clock().Now()
	g.mu.Lock()
	defer g.mu.Unlock()
	b, _ := g.delayOf(now, item, time.Time{})
	return b != nil
}

// delayOf returns the blame that delays item, and the delay. The blame is nil if the item may be
// attempted now. The caller must hold g.mu.
func (g *Guard) delayOf(now time.Time, item Item, deadline time.Time) (*blame, Delay) {
	g.judgeEarlierAttempts(now, item.Source)
	if b := g.ledger.blameOf(item); b != nil {
		if delay := b.delayFor(deadline); now.Before(delay.Until) {
			return b, delay
		}
	}
	return nil, Delay{}
}

// Begin announces to the other members that this node is about to attempt item, so that they can
// delay the item if this node crashes. [Guard.Check] must have allowed the attempt. repeated
// specifies whether a crashed host may have attempted the item before. Begin returns nil if no
// announcement is needed. Otherwise the caller waits for [Attempt.Announced], does the work, and
// calls [Attempt.End].
func (g *Guard) Begin(item Item, repeated bool) *Attempt {
	now := g.sys.Clock().Now()
	g.mu.Lock()
	defer g.mu.Unlock()
	begun := change{Kind: attemptBegun, Item: item}
	if b := g.ledger.blameOf(item); b != nil {
		begun.Strikes = b.strikes
	} else if !repeated || !g.ledger.onAlert(now) {
		return nil
	}
	if earlier := g.open[item.Source]; earlier != nil {
		g.end(earlier)
	} else if len(g.open) >= itemsMax {
		g.end(g.byAge.Front().Value.(*Attempt)) // the oldest attempt is the least likely to crash the node
	}
	if g.announced == nil {
		g.announced = &actor.Latch{}
		g.notify(reportNow{})
	}
	a := &Attempt{guard: g, begun: begun, at: now, announced: g.announced}
	a.place = g.byAge.PushBack(a)
	g.open[item.Source] = a
	g.unsent = append(g.unsent, begun)
	return a
}

// Answered records that this node's current work for source, such as a projection, has finished, so
// that no later crash is blamed on it. Call it when a reply arrives after [Attempt.Unanswered] was
// called.
func (g *Guard) Answered(source string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if a := g.open[source]; a != nil {
		g.end(a)
	}
}

// Split returns the first n items of b that may be attempted together, combined into one Item.
// Items that were in progress at a crash are attempted alone, or in small parts if there are many,
// so that the next crash narrows down the cause.
func (g *Guard) Split(b Batch) (first Item, n int) {
	g.mu.Lock()
	g.judgeEarlierAttempts(g.sys.Clock().Now(), b.Source)
	blamed := g.ledger.blamed[b.Source]
	g.mu.Unlock()
	n = b.Len
	for i := 0; blamed != nil && i < n; i++ {
		if at := b.Position(i); blamed.Blamed.overlaps(Item{First: at, Last: at}) {
			n = i
			if i == 0 {
				n = min(b.Len, max(1, (blamed.Blamed.Count+maxParts-1)/maxParts))
			}
			break
		}
	}
	return b.prefix(n), n
}

// Allow decides how much of the work in b may run now. It returns a Delay if the first item must
// wait because it may have crashed a host. Otherwise the caller may attempt the first n items.
// Allow combines [Guard.Split], [Guard.Check] and [Guard.Begin]; see Begin for repeated and for the
// returned Attempt.
func (g *Guard) Allow(b Batch, repeated bool) (n int, _ *Attempt, _ *Delay) {
	item, n := g.Split(b)
	if delay := g.Check(item); delay != nil {
		return 0, nil, delay
	}
	return n, g.Begin(item, repeated), nil
}

// judgeUnanswered blames the attempt a for a crash if its ask went unanswered and any member has
// failed since a began. Any member counts, because this node doesn't know which one received the
// request. The caller must hold g.mu.
func (g *Guard) judgeUnanswered(now time.Time, a *Attempt) {
	switch {
	case a == nil || a.unansweredAt.IsZero():
	case now.Sub(a.unansweredAt) >= unansweredFor:
		g.end(a)
	case g.ledger.hasLostMemberSince(a.at):
		g.end(a)
		g.shareBlame([]change{g.ledger.strike(now, a.begun)})
	}
}

// judgeAllUnanswered checks for each attempt with an unanswered ask whether it may have crashed
// another member. The check can't wait until the work is retried, because the retry may run on
// another node. The caller must hold g.mu.
func (g *Guard) judgeAllUnanswered(now time.Time) {
	for e := g.byAge.Front(); e != nil; {
		a := e.Value.(*Attempt)
		e = e.Next()
		g.judgeUnanswered(now, a)
	}
}

// judgeEarlierAttempts checks whether earlier work from the component named source may have crashed
// a member, before this node attempts more of that work. It marks an earlier attempt as a possible
// cause of a crash in two cases:
//
//   - The member that ran the attempt is suspected, but not yet downed.
//   - The attempt sent an ask that was never answered, and a member has failed.
//
// The caller must hold g.mu.
func (g *Guard) judgeEarlierAttempts(now time.Time, source string) {
	g.shareBlame(g.ledger.takeOver(now, source))
	g.judgeUnanswered(now, g.open[source])
}

// expire forgets the items that were blamed for a crash long ago, and closes the attempts whose ask
// went unanswered and that were never retried.
func (g *Guard) expire(now time.Time) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.ledger.expire(now)
	g.judgeAllUnanswered(now)
}

// shareBlame sends news, a list of items that are blamed for a crash, to the other members. The
// caller must hold g.mu.
func (g *Guard) shareBlame(news []change) {
	if len(news) > 0 {
		g.unsent = append(g.unsent, news...)
		g.notify(reportNow{})
	}
}

// end closes the attempt a, if it is still open, and schedules a report of that to the other
// members. The caller must hold g.mu.
func (g *Guard) end(a *Attempt) {
	source := a.begun.Item.Source
	if g.open[source] != a {
		return
	}
	delete(g.open, source)
	g.byAge.Remove(a.place)
	if len(g.unsent) == 0 {
		g.notify(reportSoon{})
	}
	g.unsent = append(g.unsent, change{Kind: attemptEnded, Item: Item{Source: source}})
}

// notify sends the reporter a message without blocking. The caller holds the lock.
func (g *Guard) notify(msg any) {
	if !g.reporter.IsZero() {
		_ = g.reporter.Offer(overload.Notice{Msg: msg}, nil) // it fails only while the system stops
	}
}
