package receptionist

import (
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/base/doubling"
)

// Timing of probes. A member that has replicated no chunks may run no receptionist, and then nobody
// must wait for it. A probe finds that out by checking whether the member has the replicator actor.
// Members without a receptionist are probed repeatedly, because they may start one later.
const (
	minProbeBackoff, maxProbeBackoff = 50 * time.Millisecond, 5 * time.Second
	probeTimeout                     = 5 * time.Second
	// otherZoneProbeDelay is the wait before a member of another zone is probed for its
	// receptionist. If its replicated data arrives first, no probe and no connection is needed.
	otherZoneProbeDelay = 2 * time.Second
)

// probe records whether a member from which no replicated registrations have arrived runs a
// receptionist.
type probe struct {
	lacksReceptionist bool
	retries           int
}

type (
	probeDue    struct{ uid uint64 }
	probeResult struct {
		uid uint64
		err error
	}
)

func (r *replicator) lacksReceptionist(uid uint64) bool {
	return r.probes[uid] != nil && r.probes[uid].lacksReceptionist
}

// planProbes starts checking whether each new member runs a receptionist. It discards the results
// for former members.
func (r *replicator) planProbes(ctx *actor.Context) {
	maps.DeleteFunc(r.probes, func(uid uint64, _ *probe) bool {
		_, member := r.members.all[uid]
		return !member
	})
	for _, uid := range slices.Sorted(maps.Keys(r.members.all)) {
		switch {
		case r.probes[uid] != nil || uid == r.self.UID || r.peers[uid] != nil:
		case r.members.all[uid].Zone == r.zone:
			r.probes[uid] = &probe{}
			r.sendProbe(ctx, uid)
		default:
			r.probes[uid] = &probe{}
			ctx.After(otherZoneProbeDelay, probeDue{uid})
		}
	}
}

// endProbe stops checking whether the member uid runs a receptionist. It is called when that
// member's first replicated set of registrations arrives, which shows that it does.
func (r *replicator) endProbe(ctx *actor.Context, uid uint64) {
	if r.probes[uid] != nil {
		delete(r.probes, uid)
		r.setMembers(ctx, r.members.view)
	}
}

func (r *replicator) sendProbe(ctx *actor.Context, uid uint64) {
	member, self := r.members.all[uid], ctx.Self()
	switch {
	case r.probes[uid] == nil:
	case !member.Reachable || r.sys.Stopping():
		r.probeLater(ctx, uid)
	default:
		answer := r.sys.Promise(probeTimeout, func(_ any, err error) {
			if !r.sys.Stopping() {
				self.Tell(probeResult{uid, err})
			}
		})
		_ = r.replicatorAt(member.Node).TellFrom(actor.Identify{}, answer.PID()) // a refusal fails the promise
	}
}

func (r *replicator) probeLater(ctx *actor.Context, uid uint64) {
	p := r.probes[uid]
	ctx.After(doubling.Pause(minProbeBackoff, maxProbeBackoff, p.retries), probeDue{uid})
	p.retries++
}

func (r *replicator) probed(ctx *actor.Context, m probeResult) {
	p := r.probes[m.uid]
	if p == nil {
		return
	}
	dead, dropped := errors.AsType[*actor.DeadLetterError](m.err)
	lacks := m.err != nil && (p.lacksReceptionist || dropped && dead.Reason == actor.DropStopped)
	if m.err != nil {
		r.probeLater(ctx, m.uid)
	}
	if lacks != p.lacksReceptionist {
		p.lacksReceptionist = lacks
		r.setMembers(ctx, r.members.view)
	}
}
