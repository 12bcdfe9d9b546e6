package crossing

import (
	"errors"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/load/overload"
	"github.com/troupe-go/troupe/internal/messaging/ref"
)

const (
	// untestedFor is how long after the first message to a zone its links count as untested. The
	// cluster's heartbeats need that long to detect broken links.
	untestedFor = 10 * time.Second
	// forgetAfter is how long an entrance remembers the route epoch of a sender that is no longer a
	// member, counted from the sender's last message.
	forgetAfter = time.Hour
)

// Links holds a node's state for sending, relaying and receiving messages between zones. It is safe
// for concurrent use.
type Links struct {
	origin
	replies   replies
	contacted atomic.Bool

	mu       sync.Mutex
	firstUse map[string]time.Time // when this node first sent to each zone, by zone name
	channels map[flow]*channel
	fences   map[flow]*fence
	backlogs map[membership.Node]*backlog // messages that this node is relaying to each entrance
}

// flow identifies an ordered stream of messages between zones, by the remote node and the target
// actor's path. A flow must have only one sending channel. Channels number the routes that they
// use, and a second channel's higher numbers would make the entrance drop the first one's messages
// as outdated.
type flow struct {
	peer membership.Node // the remote node: the entrance or the original sender
	path string
}

// Start enables this node to exchange messages with other zones. Call it once, after [Register].
func Start(cfg Config) (*Links, error) {
	return actor.Extension(cfg.System, func(sys *actor.System) (*Links, error) {
		l := &Links{firstUse: map[string]time.Time{}, channels: map[flow]*channel{}, fences: map[flow]*fence{}}
		l.Config, l.replies.sys, l.backlogs = cfg, sys, map[membership.Node]*backlog{}
		l.sizes = overload.NewAccount(windowMax)
		departures := sys.NewRef(originPath, departures{l})
		drainResponder := sys.NewRef(backlogPath, drainResponder{l})
		return l, errors.Join(
			sys.Resolve(gateRoot, l.gateAt),
			sys.Resolve(relayRoot, l.relayAt),
			sys.Resolve(originPath, func(string) (actor.PID, bool) { return departures, true }),
			sys.Resolve(backlogPath, func(string) (actor.PID, bool) { return drainResponder, true }),
		)
	})
}

// Ref returns a ref for sending to t. If t is in another zone, the ref routes around broken links;
// otherwise it is an ordinary ref.
func Ref(sys *actor.System, t Target) actor.PID {
	l, err := linksOf(sys)
	if err != nil || t.Zone == l.State().Zone() {
		return refAt(sys, t.Node, t.Path)
	}
	return l.channelTo(t).self
}

func linksOf(sys *actor.System) (*Links, error) {
	return actor.Extension(sys, func(*actor.System) (*Links, error) { return nil, errors.New("the system is in no cluster") })
}

func (l *Links) channelTo(t Target) *channel {
	view, key := l.State(), flow{t.Node, t.Path}
	l.mu.Lock()
	defer l.mu.Unlock()
	if c := l.channels[key]; c != nil {
		return c
	}
	maps.DeleteFunc(l.channels, func(key flow, _ *channel) bool { // a forgotten channel still empties its queue
		_, member := zoneOf(view, key.peer)
		return !member
	})
	if _, used := l.firstUse[t.Zone]; !used {
		l.firstUse[t.Zone] = l.System.Clock().Now()
	}
	c := newChannel(&l.origin, t, l.firstUse[t.Zone].Add(untestedFor))
	l.channels[key] = c
	return c
}

// Uses reports whether this node has sent messages to the zone that n belongs to. If so, n may send
// replies to this node, like any member of that zone.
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
	return ref.New(l.System, path, g), true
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
	name, _ := parseGate(gate) // parseRelay has checked the path
	b := l.backlogFor(entrance)
	b.relayDrain.add(name.origin, l.State())
	return ref.New(l.System, path, &relay{&l.replies, b, l.fenceOf(name), refAt(l.System, entrance, gate)}), true
}

func (l *Links) backlogFor(entrance membership.Node) *backlog {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.backlogs[entrance] == nil {
		maps.DeleteFunc(l.backlogs, func(n membership.Node, _ *backlog) bool {
			_, member := l.State().Member(n)
			return !member
		})
		l.backlogs[entrance] = newBacklog(&l.origin)
	}
	return l.backlogs[entrance]
}

// Close turns the messages that are still waiting for a route into dead letters.
func (l *Links) Close() { l.closed.Store(true) }
