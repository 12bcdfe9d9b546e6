package crossing

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/await"
	"github.com/troupe-go/troupe/internal/backpressure"
	"github.com/troupe-go/troupe/internal/overload"
)

const (
	// untestedFor is how long the cluster's heartbeats need, from the first message to a zone, to find its broken links.
	untestedFor = 10 * time.Second
	// activeFor is how long after its last message an origin is asked whether it knows of a departure.
	activeFor = time.Minute
	// forgetAfter is how long the fence of an origin that isn't a member outlives its last message.
	forgetAfter = time.Hour
)

// Links is a node's part in the traffic between zones. It is safe for concurrent use.
type Links struct {
	origin
	replies replies

	mu       sync.Mutex
	firstUse map[string]time.Time // by zone
	channels map[flow]*channel
	fences   map[flow]*fence
}

// flow identifies the messages that share one sequence of epochs. A second channel for a flow would fence off the first.
type flow struct {
	peer membership.Node // the entrance of a channel, or the origin of a fence
	path string
}

// Start starts the links of a node. Call it once, after [Register].
func Start(cfg Config) (*Links, error) {
	return actor.Extension(cfg.System, func(sys *actor.System) (*Links, error) {
		l := &Links{firstUse: map[string]time.Time{}, channels: map[flow]*channel{}, fences: map[flow]*fence{}}
		l.Config, l.replies.sys = cfg, sys
		l.account, _ = actor.Extension(sys, overload.Unlimited)
		departures := sys.NewRef(originPath, departures{cfg})
		return l, errors.Join(
			sys.Resolve(gateRoot, l.gateAt),
			sys.Resolve(relayRoot, l.relayAt),
			sys.Resolve(originPath, func(string) (actor.PID, bool) { return departures, true }),
		)
	})
}

// Ref returns the ref through which a node of a cluster sends to a target.
func Ref(sys *actor.System, t Target) actor.PID {
	l, err := actor.Extension(sys, func(*actor.System) (*Links, error) { return nil, errors.New("the system is in no cluster") })
	if err != nil {
		return refAt(sys, t.Node, t.Path)
	}
	return l.ref(t)
}

func (l *Links) ref(t Target) actor.PID {
	view := l.State()
	if t.Zone == view.Zone() {
		return refAt(l.System, t.Node, t.Path)
	}
	key := flow{t.Node, t.Path}
	l.mu.Lock()
	defer l.mu.Unlock()
	if c := l.channels[key]; c != nil {
		return c.self
	}
	maps.DeleteFunc(l.channels, func(key flow, _ *channel) bool { // a forgotten channel still empties its queue
		_, member := zoneOf(view, key.peer)
		return !member
	})
	if _, used := l.firstUse[t.Zone]; !used {
		l.firstUse[t.Zone] = l.System.Clock().Now()
	}
	c := &channel{origin: &l.origin, target: t, direct: refAt(l.System, t.Node, t.Path), testedAt: l.firstUse[t.Zone].Add(untestedFor)}
	c.self, l.channels[key] = l.System.NewRef("/zone-channel/"+nodeText(t.Node)+t.Path, c), c
	return c.self
}

// Uses reports whether this node has sent to the zone of another node. Any member of such a zone may reply.
func (l *Links) Uses(n membership.Node) bool {
	zone, known := zoneOf(l.State(), n)
	l.mu.Lock()
	defer l.mu.Unlock()
	_, used := l.firstUse[zone.Name]
	return known && used
}

func (l *Links) gateAt(path string) (actor.PID, bool) {
	name, ok := parseGate(path)
	if !ok {
		return actor.PID{}, false
	}
	g := &gate{replies: &l.replies, gateName: name, fence: l.fenceOf(name), to: l.System.RefAt("", name.target)}
	return l.System.NewRef(path, g), true
}

func (l *Links) fenceOf(name gateName) *fence {
	now, key := l.System.Clock().Now(), flow{name.origin, name.target}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.fences[key] == nil {
		maps.DeleteFunc(l.fences, func(key flow, f *fence) bool {
			_, member := zoneOf(l.State(), key.peer)
			return !member && now.Sub(time.Unix(0, f.used.Load())) > forgetAfter
		})
		l.fences[key] = &fence{}
		l.fences[key].used.Store(now.UnixNano())
	}
	return l.fences[key]
}

func (l *Links) relayAt(path string) (actor.PID, bool) {
	entrance, gate, ok := parseRelay(path)
	if _, member := l.State().Member(entrance); !ok || !member {
		return actor.PID{}, false
	}
	return l.System.NewRef(path, &relay{&l.replies, refAt(l.System, entrance, gate)}), true
}

// Drain prepares the end of a leaving node. It waits, for at most limit, until the node has sent its queued messages
// and the replies that it owes. If tellOrigins is set, it also waits until the nodes that send to this entrance confirm
// that they know of the departure.
func (l *Links) Drain(ctx context.Context, limit time.Duration, tellOrigins bool) {
	clock := l.System.Clock()
	var confirmed []*actor.Latch
	end := clock.Now().Add(limit)
	if tellOrigins {
		for _, n := range l.activeOrigins() {
			confirmed = append(confirmed, &actor.Latch{})
			l.announce(n, end, confirmed[len(confirmed)-1])
		}
	}
	for clock.Now().Before(end) {
		if confirmed = slices.DeleteFunc(confirmed, (*actor.Latch).IsOpen); len(confirmed) == 0 && l.queued.Load()+l.replies.pending.Load() == 0 {
			return
		}
		if await.Sleep(ctx, l.System, checkEvery) != nil {
			return
		}
	}
}

// Flush waits for the queued messages for as long as they move over a slow link.
func (l *Links) Flush() {
	if l.queued.Load() == 0 || l.progress() == 0 {
		return
	}
	clock := l.System.Clock()
	var stalled actor.Latch
	defer backpressure.Idle(clock, patientWaitMax, l.progress)(func() { stalled.Open() }).Stop()
	for end := clock.Now().Add(backpressure.TransitMax); l.queued.Load() > 0 && !stalled.IsOpen() && clock.Now().Before(end); {
		_ = await.Sleep(context.Background(), l.System, checkEvery) // fails only with its context
	}
}

// activeOrigins returns the nodes that have recently sent to this entrance, except those of unreachable zones.
func (l *Links) activeOrigins() (origins []membership.Node) {
	since := l.System.Clock().Now().Add(-activeFor).UnixNano()
	l.mu.Lock()
	defer l.mu.Unlock()
	for key, f := range l.fences { //det:ok the result is sorted
		if zone, _ := zoneOf(l.State(), key.peer); f.used.Load() > since && !zone.Unreachable {
			origins = append(origins, key.peer)
		}
	}
	slices.SortFunc(origins, membership.Node.Compare)
	return slices.Compact(origins)
}

// announce asks an origin until it knows of this node's departure, or can't answer.
func (l *Links) announce(origin membership.Node, end time.Time, done *actor.Latch) {
	clock := l.System.Clock()
	answer := l.System.Promise(max(end.Sub(clock.Now()), time.Millisecond), func(known any, _ error) {
		if known == false && clock.Now().Before(end) {
			clock.AfterFunc(checkEvery, func() { l.announce(origin, end, done) })
			return
		}
		done.Open()
	})
	_ = refAt(l.System, origin, originPath).TellFrom(departure{l.Self}, answer.PID()) // a drop fails the promise
}

// Close makes the messages that still wait for a route dead letters.
func (l *Links) Close() { l.closed.Store(true) }

// departures tells leaving entrances whether this node still sends to them.
type departures struct{ Config }

// Deliver answers a departure.
func (d departures) Deliver(msg any, from actor.PID) error {
	m, ok := msg.(departure)
	if !ok {
		d.System.Drop(actor.PID{}, msg, from, actor.DropRefused)
		return errors.New("only a departure can be sent to " + originPath)
	}
	zone, _ := zoneOf(d.State(), m.Node)
	member, known := zone.State.Member(m.Node)
	return from.TellFrom(!known || !member.Status.IsUp(), actor.PID{})
}
