package crossing

import (
	"errors"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/base/overload"
	"github.com/troupe-go/troupe/internal/local/ref"
)

const (
	// untestedFor is how long the cluster's heartbeats need, from the first message to a zone, to find its broken links.
	untestedFor = 10 * time.Second
	// forgetAfter is how long the fence of an origin that isn't a member outlives its last message.
	forgetAfter = time.Hour
)

// Links is a node's part in the traffic between zones. It is safe for concurrent use.
type Links struct {
	origin
	replies   replies
	contacted atomic.Bool

	mu       sync.Mutex
	firstUse map[string]time.Time // by zone
	channels map[flow]*channel
	fences   map[flow]*fence
	backlogs map[membership.Node]*backlog // by entrance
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
		l.Config, l.replies.sys, l.backlogs = cfg, sys, map[membership.Node]*backlog{}
		l.sizes = overload.NewAccount(windowMax)
		departures := sys.NewRef(originPath, departures{l})
		endings := sys.NewRef(backlogPath, endings{l})
		return l, errors.Join(
			sys.Resolve(gateRoot, l.gateAt),
			sys.Resolve(relayRoot, l.relayAt),
			sys.Resolve(originPath, func(string) (actor.PID, bool) { return departures, true }),
			sys.Resolve(backlogPath, func(string) (actor.PID, bool) { return endings, true }),
		)
	})
}

// Ref returns the ref through which a node of a cluster sends to a target.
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
	b.ending.add(name.origin, l.State())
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

// Close makes the messages that still wait for a route dead letters.
func (l *Links) Close() { l.closed.Store(true) }
