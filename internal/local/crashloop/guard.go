package crashloop

import (
	"container/list"
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/base/overload"
)

// ReplayFor is how long the first items of a stream on a new host count as repeated work. Later
// items aren't announced, so they run at full speed, and an unrelated crash doesn't delay them.
const ReplayFor = 10 * time.Second

// Guard decides when the components of one node may attempt an item. It is safe for concurrent use,
// and callers may hold their own locks. Without a cluster, it lets everything pass.
type Guard struct {
	sys    *actor.System
	active atomic.Bool

	mu       sync.Mutex
	reporter actor.PID // zero until Start
	view     membership.View
	suspects []membership.Node // unlike ledger.silent, this includes members that leave or are gone
	ledger   ledger
	open     map[string]*Attempt // this node's attempts, by source
	byAge    list.List           // the same attempts, oldest first
	unsent   []change
	// announced opens when the other members have the unsent changes. It is nil unless an attempt
	// waits for that.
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
	if err != nil { // the system has ended
		return &Guard{sys: sys}
	}
	return g
}

// Active reports whether any item may have to be announced or delayed. Components check it before
// they spend time on describing an item.
func (g *Guard) Active() bool { return g.active.Load() }

// OnAlert reports whether a member is silent or has crashed recently.
func (g *Guard) OnAlert() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.ledger.onAlert(g.sys.Clock().Now())
}

// SeveralCrashes reports whether more than one member has crashed recently.
func (g *Guard) SeveralCrashes() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return len(g.ledger.recentCrashes(g.sys.Clock().Now())) > 1
}

// LastFault returns when a healthy member last fell silent or crashed.
func (g *Guard) LastFault() time.Time {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.ledger.lastFault
}

// Check returns the delay of an item, or nil if the item may be attempted now. It logs each delay once.
func (g *Guard) Check(item Item) *Delay {
	now := g.sys.Clock().Now()
	g.mu.Lock()
	g.shareBlame(g.ledger.takeOver(now, item.Source))
	b := g.ledger.blameOf(item)
	if b == nil || !now.Before(b.Until) {
		g.mu.Unlock()
		return nil
	}
	found := *b
	b.logged = true
	g.mu.Unlock()
	if !found.logged {
		g.sys.Log().Error().Str("item", found.Blamed.Name).Int("strikes", found.strikes).Stringer("delay", found.Until.Sub(now).Round(time.Millisecond)).
			Msg("a host crashed while it was repeating this item, so the next attempt is delayed (see CrashLoopDelay); " +
				"if the item is named again, it probably causes the crashes: fix its handler, or remove the item")
	}
	return &found.Delay
}

// Begin announces an attempt that [Guard.Check] has allowed. repeated specifies whether a crashed
// host may have attempted the item before. Begin returns nil if no announcement is needed.
// Otherwise the caller waits for [Attempt.Announced], does the work, and calls [Attempt.End].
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

// Split returns the first n items of a batch that may be attempted together. Blamed items are
// attempted alone, so that the next crash shows which of them is the cause.
func (g *Guard) Split(b Batch) (first Item, n int) {
	g.mu.Lock()
	g.shareBlame(g.ledger.takeOver(g.sys.Clock().Now(), b.Source))
	blamed := g.ledger.blamed[b.Source]
	g.mu.Unlock()
	n = b.Len
	for i := 0; blamed != nil && i < n; i++ {
		if at := b.Position(i); blamed.Blamed.overlaps(Item{First: at, Last: at}) {
			n = max(i, 1)
		}
	}
	return b.prefix(n), n
}

// Admit combines [Guard.Split], [Guard.Check] and [Guard.Begin]. Unless it returns a delay, the
// caller may attempt the first n items of the batch.
func (g *Guard) Admit(b Batch, repeated bool) (n int, _ *Attempt, _ *Delay) {
	item, n := g.Split(b)
	if delay := g.Check(item); delay != nil {
		return 0, nil, delay
	}
	return n, g.Begin(item, repeated), nil
}

// shareBlame tells the other members about blamed items. The caller holds the lock.
func (g *Guard) shareBlame(news []change) {
	if len(news) > 0 {
		g.unsent = append(g.unsent, news...)
		g.notify(reportNow{})
	}
}

// end withdraws an attempt, unless that has happened before. The caller holds the lock.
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

// Attempt is work in progress that the other members are told about.
type Attempt struct {
	guard     *Guard
	begun     change
	at        time.Time
	announced *actor.Latch
	place     *list.Element // in Guard.byAge
}

// Announced returns a latch that opens when the work may begin.
func (a *Attempt) Announced() *actor.Latch { return a.announced }

// WasBlamed reports whether the item was in progress at an earlier crash.
func (a *Attempt) WasBlamed() bool { return a.begun.Strikes > 0 }

// End reports that the node has survived the attempt, whatever its result. a may be nil, and
// further calls do nothing.
func (a *Attempt) End() {
	if a == nil {
		return
	}
	a.guard.mu.Lock()
	defer a.guard.mu.Unlock()
	a.guard.end(a)
}

// EndUnanswered ends an attempt that this node has passed to some other member, which hasn't
// answered. It blames the item if a member has fallen silent or crashed meanwhile. a may be nil.
func (a *Attempt) EndUnanswered() {
	if a == nil {
		return
	}
	g := a.guard
	g.mu.Lock()
	defer g.mu.Unlock()
	g.end(a)
	if g.ledger.lastFault.After(a.at) {
		g.shareBlame([]change{g.ledger.strike(g.sys.Clock().Now(), a.begun)})
	}
}
