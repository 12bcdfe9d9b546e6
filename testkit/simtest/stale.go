package simtest

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"reflect"
	"strings"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/access"
)

// minStale is the shortest delay of a repeated message.
const minStale = time.Millisecond

// errLate is returned by the send observer to suppress the normal delivery of a message that the
// simulator will deliver late.
var errLate = errors.New("the message comes later")

// repeater duplicates or delays Troupe's protocol messages, so that they arrive long after they
// were sent: after later messages, after a hand-over, or after their sender has died. A single TCP
// connection never does that, but multiple connections, actor restarts and other transports may, so
// every protocol must tolerate it.
type repeater struct {
	p       *process
	rng     *rand.Rand
	known   map[reflect.Type]bool
	enabled bool // Swarm.Stale was set when the process started
	telling bool // set while delivering a duplicate, to avoid duplicating it
}

// observer returns the access.Observer for p, which duplicates or delays protocol messages if
// [Swarm.Stale] is set, and records messages and entity starts if the run is for a failure report.
// It returns nil if neither applies.
func (n *Node) observer(p *process) *access.Observer {
	w := n.w
	if w.swarm.Stale <= 0 && !w.chronicle.detailed {
		return nil
	}
	// A detailed replay must have the same faults as a run without an observer.
	r := &repeater{p: p, rng: p.rand("stale"), known: map[reflect.Type]bool{}, enabled: w.swarm.Stale > 0}
	w.mayRepeat = w.mayRepeat || r.enabled
	o := &access.Observer{Send: func(s access.Sending) (any, error) {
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

// repeat randomly schedules a late copy of a protocol message. It returns errLate if the copy
// replaces the original delivery, and nil if the original is to be delivered.
func (r *repeater) repeat(s access.Sending) error {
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

// later schedules the delivery of s after a random delay. If the receiving process dies first, the
// message is dropped, because real remoting never delivers it to a new process at the same address
// either.
func (r *repeater) later(s access.Sending) {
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

// protocol reports whether msg is one of Troupe's internal messages between nodes, which may be
// duplicated. Application messages must not be, because their delivery is at most once.
func (r *repeater) protocol(msg any) bool {
	typ := reflect.TypeOf(msg)
	is, known := r.known[typ]
	if !known && r.p.sys != nil {
		t, err := r.p.sys.Registry().Of(msg)
		is = err == nil && strings.HasPrefix(t.Name(), "troupe.") && !neverRepeated[t.Name()]
		r.known[typ] = is
	}
	return is
}

// neverRepeated is the set of wire names of Troupe's messages that the simulator never duplicates. They
// carry or answer application messages, or are operator commands, so their receivers needn't
// tolerate duplicates.
var neverRepeated = map[string]bool{
	"troupe.sharding.Envelope.v1": true, "troupe.singleton.Carried.v1": true,
	"troupe.receptionist.Relay.v1": true, "troupe.receptionist.CountedRelay.v1": true, "troupe.receptionist.Entering.v1": true,
	"troupe.cluster.DownMember.v1": true, "troupe.cluster.LeaveMember.v1": true, "troupe.cluster.PrepareShutdown.v1": true,
	"troupe.cluster.ForgetZone.v1": true, "troupe.cluster.Accepted.v1": true,
	"troupe.actor.Failure.v1": true, "troupe.actor.PoisonPill.v1": true, "troupe.actor.Kill.v1": true, "troupe.actor.Identify.v1": true,
	"troupe.actor.ActorIdentity.v1": true, "troupe.actor.selected.v1": true, "troupe.actor.Terminated.v1": true, "troupe.actor.PID.v1": true,
	"troupe.router.Broadcast.v1": true, "troupe.router.Keyed.v1": true, "troupe.router.AddRoutee.v1": true, "troupe.router.RemoveRoutee.v1": true,
	"troupe.remote.SpawnRequest.v1": true,
}
