package stream

import (
	"container/list"
	"sync"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/local/flow"
)

// keepers watch the nodes with which streams rest, so that a silent stream needs neither a timer nor frames of its own.
type keepers struct {
	sys *actor.System

	mu     sync.Mutex // also guards each keeper
	byNode map[actor.Location]*keeper
}

// keeper watches one node. It exists while it has members.
type keeper struct {
	members list.List // of member values
	pulse   flow.Pulse
	timer   actor.Timer
}

// member is an endpoint that rests.
type member struct{ self, peer actor.PID }

// silence tells an endpoint that its peer's node has been unreachable for too long.
type silence struct{}

// join watches the node of a peer for an endpoint, until leave is called.
func (ks *keepers) join(self, peer actor.PID) (leave func()) {
	node := peer.Location()
	node.Path, node.ID = "", 0
	ks.mu.Lock()
	defer ks.mu.Unlock()
	k := ks.byNode[node]
	if k == nil {
		k = &keeper{}
		ks.byNode[node] = k
		ks.schedule(k)
	}
	k.pulse.Join()
	place := k.members.PushBack(member{self, peer})
	return func() {
		ks.mu.Lock()
		defer ks.mu.Unlock()
		k.members.Remove(place)
		if k.members.Len() == 0 {
			k.timer.Stop()
			delete(ks.byNode, node)
		}
	}
}

// schedule begins the wait for the next tick. The caller holds the lock.
func (ks *keepers) schedule(k *keeper) {
	k.timer = ks.sys.Clock().AfterFunc(flow.TickInterval, func() { ks.tick(k) })
}

func (ks *keepers) tick(k *keeper) {
	ks.mu.Lock()
	if k.members.Len() == 0 {
		ks.mu.Unlock()
		return
	}
	ask, silent := k.pulse.Tick()
	k.members.MoveToBack(k.members.Front()) // a peer that has ended without notice is asked only once
	peer := k.members.Front().Value.(member).peer
	var lost []actor.PID
	for m := k.members.Front(); silent && m != nil; m = m.Next() {
		lost = append(lost, m.Value.(member).self)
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

// ask asks a peer for a sign of life, which the runtime of every release gives.
func (ks *keepers) ask(k *keeper, peer actor.PID) {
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
