package simtest

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"reflect"
	"strings"
	"time"

	"github.com/troupe-go/troupe/actor"
)

// minStale is the shortest delay of a repeated message.
const minStale = time.Millisecond

// errLate is why the first copy of a message doesn't arrive at once.
var errLate = errors.New("the message comes later")

// repeater delivers messages of the protocols again, or with a delay, long after they
// were sent: in another term, after a hand-over, after later messages, after their sender
// has gone. A single connection never does that, but several connections, restarts of
// actors and future transports may, and every protocol claims to tolerate it.
type repeater struct {
	p       *process
	rng     *rand.Rand
	known   map[reflect.Type]bool
	enabled bool // Swarm.Stale was set when the process started
	telling bool // a copy is being delivered, which isn't copied again
}

// observer returns the observer for the messages of a process; nil if none is needed.
func (n *Node) observer(p *process) *actor.Observer {
	w := n.w
	if w.swarm.Stale <= 0 && !w.chronicle.detailed {
		return nil
	}
	// A detailed replay must have the same faults as a run without an observer.
	r := &repeater{p: p, rng: p.rand("stale"), known: map[reflect.Type]bool{}, enabled: w.swarm.Stale > 0}
	w.mayRepeat = w.mayRepeat || r.enabled
	o := &actor.Observer{Send: func(s actor.Sending) (any, error) {
		if w.chronicle.detailed {
			p.delivers(s)
		}
		return s.Message, r.repeat(s)
	}}
	if w.chronicle.detailed {
		o.Spawn = func(_, child actor.PID, _ actor.Supervise, factory func() actor.Actor) func() actor.Actor {
			p.spawns(child)
			return factory
		}
	}
	return o
}

// repeat decides by chance whether a message is delivered again, or later.
func (r *repeater) repeat(s actor.Sending) error {
	w := r.p.w
	chance := w.swarm.Stale
	if !r.enabled || chance <= 0 || r.telling || s.Answer || !r.protocol(s.Message) {
		return nil
	}
	again, late := r.rng.Float64() < chance, r.rng.Float64() < chance/4
	if again || late {
		r.later(s)
	}
	if late {
		return errLate
	}
	return nil
}

// later delivers a message to the same incarnation of the same actor. The next process at
// the same address doesn't get it: remoting makes sure of that.
func (r *repeater) later(s actor.Sending) {
	w := r.p.w
	after := logUniform(r.rng, minStale, max(w.swarm.StaleMax, 2*minStale))
	w.push(event{kind: kindNet, proc: r.p, label: "stale " + reflect.TypeOf(s.Message).Name(), call: func() {
		w.line(r.p.node.name, fmt.Sprintf("a %T of %v ago arrives", s.Message, brief(after)))
		w.repeats++
		r.telling = true
		_ = s.To.TellFrom(s.Message, s.From)
		r.telling = false
	}}, after)
}

// protocol reports whether a message belongs to a protocol between nodes, and not to user
// code, which is promised that messages arrive at most once.
func (r *repeater) protocol(msg any) bool {
	typ := reflect.TypeOf(msg)
	is, known := r.known[typ]
	if !known && r.p.sys != nil {
		t, err := r.p.sys.Registry().Of(msg)
		is = err == nil && strings.HasPrefix(t.Name(), "troupe.") && !users[t.Name()]
		r.known[typ] = is
	}
	return is
}

// users are the runtime's messages that carry or answer user messages, or are commands of
// an operator. They don't have to tolerate repetition.
var users = map[string]bool{
	"troupe.sharding.Envelope.v1": true, "troupe.singleton.Carried.v1": true,
	"troupe.receptionist.Relay.v1": true, "troupe.receptionist.Entering.v1": true,
	"troupe.cluster.DownMember.v1": true, "troupe.cluster.LeaveMember.v1": true, "troupe.cluster.PrepareShutdown.v1": true,
	"troupe.cluster.ForgetZone.v1": true, "troupe.cluster.Accepted.v1": true,
	"troupe.actor.Failure.v1": true, "troupe.actor.PoisonPill.v1": true, "troupe.actor.Kill.v1": true, "troupe.actor.Identify.v1": true,
	"troupe.actor.ActorIdentity.v1": true, "troupe.actor.selected.v1": true, "troupe.actor.Terminated.v1": true, "troupe.actor.PID.v1": true,
	"troupe.router.Broadcast.v1": true, "troupe.router.Keyed.v1": true, "troupe.router.AddRoutee.v1": true, "troupe.router.RemoveRoutee.v1": true,
	"troupe.remote.SpawnRequest.v1": true,
}
