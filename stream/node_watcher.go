package stream

import (
	"container/list"
	"sync"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/streams/flow"
)

// nodeWatchers sends one shared heartbeat to each node with which this system has dormant (idle)
// streams, so that these streams need no timers or heartbeats of their own.
type nodeWatchers struct {
	sys *actor.System

	mu     sync.Mutex // guards byNode and the fields of every nodeWatcher
	byNode map[actor.Location]*nodeWatcher
}

// nodeWatcher checks that one remote node is reachable. It exists while there are dormant streams
// to that node.
type nodeWatcher struct {
	dormantStreams list.List // dormant streams to the node, as dormantStream values
	pulse          flow.Pulse
	timer          actor.Timer
}

// dormantStream identifies an idle stream by its local and its remote endpoint.
type dormantStream struct{ self, peer actor.PID }

// silence tells an endpoint that its peer's node has been unreachable for too long.
type silence struct{}

// join starts monitoring the node of peer on behalf of self. They are the two ends of an idle
// stream, which sends no frames of its own. If that node stays unreachable, self is notified with a
// message. Call leave to stop the monitoring.
func (ks *nodeWatchers) join(self, peer actor.PID) (leave func()) {
	node := peer.Location()
	node.Path, node.ID = "", 0
	ks.mu.Lock()
	defer ks.mu.Unlock()
	k := ks.byNode[node]
	if k == nil {
		k = &nodeWatcher{}
		ks.byNode[node] = k
		ks.schedule(k)
	}
	k.pulse.Join()
	place := k.dormantStreams.PushBack(dormantStream{self, peer})
	return func() {
		ks.mu.Lock()
		defer ks.mu.Unlock()
		k.dormantStreams.Remove(place)
		if k.dormantStreams.Len() == 0 {
			k.timer.Stop()
			delete(ks.byNode, node)
		}
	}
}

// schedule starts the timer for k's next tick. The caller must hold ks.mu.
func (ks *nodeWatchers) schedule(k *nodeWatcher) {
	k.timer = ks.sys.Clock().AfterFunc(flow.TickInterval, func() { ks.tick(k) })
}

func (ks *nodeWatchers) tick(k *nodeWatcher) {
	ks.mu.Lock()
	if k.dormantStreams.Len() == 0 {
		ks.mu.Unlock()
		return
	}
	ask, silent := k.pulse.Tick()
	// Rotate, so that one stopped peer doesn't make the node seem dead.
	k.dormantStreams.MoveToBack(k.dormantStreams.Front())
	peer := k.dormantStreams.Front().Value.(dormantStream).peer
	var lost []actor.PID
	for m := k.dormantStreams.Front(); silent && m != nil; m = m.Next() {
		lost = append(lost, m.Value.(dormantStream).self)
	}
	ks.schedule(k)
	ks.mu.Unlock()
	for _, self := range lost {
		self.Tell(silence{})
	}
	if ask && !silent {
		ks.ask(k, peer)
	}
}

// ask sends a heartbeat request to peer, and records a reply in k. It uses actor.Identify, which
// nodes of every release answer.
func (ks *nodeWatchers) ask(k *nodeWatcher, peer actor.PID) {
	answer := ks.sys.Promise(flow.SilenceTicks*flow.TickInterval, func(_ any, err error) {
		if err == nil {
			ks.mu.Lock()
			defer ks.mu.Unlock()
			k.pulse.Heard()
		}
	})
	if err := peer.Offer(actor.Identify{}, answer.PID()); err != nil {
		answer.Fail(err)
	}
}
