package receptionist

import (
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
)

// Timing of probes. A member that has replicated no chunks runs either no receptionist or that of
// release 0.2, which writes nothing until it registers something. A probe tells the two apart by
// checking which actors the member has: release 0.2 has the replicator but not the relay. Members
// without a receptionist are probed repeatedly, because they may start one later.
const (
	minProbeBackoff, maxProbeBackoff = 50 * time.Millisecond, 5 * time.Second
	probeTimeout                     = 5 * time.Second
	// otherZoneProbeDelay is the wait before a member of another zone is probed for its
	// receptionist. If its replicated data arrives first, no probe and no connection is needed.
	otherZoneProbeDelay = 2 * time.Second
)

// probe records why no replicated registrations have arrived from a member: it may run no
// receptionist, or the receptionist of release 0.2.
type probe struct {
	lacksReceptionist bool
	legacy            bool
	backoff           time.Duration
}

type (
	probeDue    struct{ uid uint64 }
	probeResult struct {
		uid  uint64
		path string
		err  error
	}
)

func (r *replicator) lacksReceptionist(uid uint64) bool {
	return r.probes[uid] != nil && r.probes[uid].lacksReceptionist
}

// planProbes starts checking which receptionist, if any, each new member runs. It discards the
// results for former members.
func (r *replicator) planProbes(ctx *actor.Context) {
	legacyNodes := false
	maps.DeleteFunc(r.probes, func(uid uint64, _ *probe) bool {
		_, member := r.members.all[uid]
		return !member
	})
	for _, uid := range slices.Sorted(maps.Keys(r.members.all)) {
		switch p := r.probes[uid]; {
		case p != nil:
			legacyNodes = legacyNodes || p.legacy
		case uid == r.self.UID || r.peers[uid] != nil:
		case r.members.all[uid].Zone == r.zone:
			r.probes[uid] = &probe{}
			r.sendProbe(ctx, uid, replicatorPath)
		default:
			r.probes[uid] = &probe{}
			ctx.After(otherZoneProbeDelay, probeDue{uid})
		}
	}
	r.setMirroring(ctx, legacyNodes)
}

// endProbe stops checking which receptionist the member uid runs. It is called when that member's
// first replicated set of registrations arrives, which shows that it runs a current receptionist.
func (r *replicator) endProbe(ctx *actor.Context, uid uint64) {
	if r.probes[uid] != nil {
		delete(r.probes, uid)
		r.setMembers(ctx, r.members.view)
	}
}

func (r *replicator) sendProbe(ctx *actor.Context, uid uint64, path string) {
	member, self := r.members.all[uid], ctx.Self()
	switch {
	case r.probes[uid] == nil:
	case !member.Reachable || r.sys.Stopping():
		r.probeLater(ctx, uid)
	default:
		answer := r.sys.Promise(probeTimeout, func(_ any, err error) {
			if !r.sys.Stopping() {
				self.Tell(probeResult{uid, path, err})
			}
		})
		to := r.sys.RefOf(actor.Location{System: r.sys.Name(), Addr: member.Addr, UID: uid, Path: path})
		_ = to.TellFrom(actor.Identify{}, answer.PID()) // a refusal fails the promise
	}
}

func (r *replicator) probeLater(ctx *actor.Context, uid uint64) {
	p := r.probes[uid]
	p.backoff = min(max(2*p.backoff, minProbeBackoff), maxProbeBackoff)
	ctx.After(p.backoff, probeDue{uid})
}

func (r *replicator) probed(ctx *actor.Context, m probeResult) {
	p := r.probes[m.uid]
	if p == nil {
		return
	}
	var dead *actor.DeadLetterError
	missing, before := errors.As(m.err, &dead) && dead.Reason == actor.DropStopped, *p
	switch {
	case m.err == nil && m.path == replicatorPath:
		p.lacksReceptionist = false
		r.sendProbe(ctx, m.uid, relayPath)
	case m.err == nil: // the member has the relay too, so its chunks will arrive
	case missing && m.path == relayPath:
		p.legacy = true
	default:
		p.lacksReceptionist = p.lacksReceptionist || missing
		r.probeLater(ctx, m.uid)
	}
	if p.legacy != before.legacy || p.lacksReceptionist != before.lacksReceptionist {
		r.setMembers(ctx, r.members.view)
	}
}
