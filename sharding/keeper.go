package sharding

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/clustered/owner"
	"github.com/troupe-go/troupe/sharding/internal/host"
)

// keeperPhase is the state of the keeper, the singleton that controls how many workers a sharded
// daemon runs. To change that number, the keeper passes from the phase steady through announcing
// and halting back to steady.
type keeperPhase uint8

const (
	discovering keeperPhase = iota // asking the hosts for the current number of workers
	announcing                     // waiting until all hosts know not to start the old workers
	halting                        // waiting for the old workers to stop
	steady
)

const (
	// keeperRetry is the interval at which the keeper resends unanswered messages.
	keeperRetry = time.Second
	// maxRescales is the maximum number of rescale requests that the keeper queues.
	maxRescales = 64
)

type keepAlive struct{}

// MarkIdlePoll lets troupetest postpone this message while the node is idle.
func (keepAlive) MarkIdlePoll() {}

// keeper is the singleton that decides the number of a daemon's workers (see [scale]), announces it
// to all nodes, and starts the workers. Nothing is stored: a new keeper asks the hosts, and
// completes any rescale in progress.
type keeper struct {
	owner.Disposable
	*engine
	configured int // number of workers in this node's DaemonConfig
	every      time.Duration

	phase keeperPhase
	scale scale
	// reports holds the number of workers, and its revision, that each member has reported since
	// the daemon's keeper last began to ask all members. The value is nil for a member that hasn't
	// started the daemon.
	reports  map[membership.Node]*scale
	polling  map[membership.Node]bool
	former   []generation    // old workers that must stop before the new ones start
	running  map[string]bool // ids of the old workers that haven't confirmed their stop
	requests []rescaleRequest
}

type rescaleRequest struct {
	count int
	asker actor.PID
}

// PreStart asks all nodes for the latest number of workers that they know, and starts the timers.
func (k *keeper) PreStart(ctx *actor.Context) error {
	k.polling = map[membership.Node]bool{}
	k.enter(ctx, discovering)
	ctx.Every(k.every, keepAlive{})
	ctx.Every(keeperRetry, tick{})
	return nil
}

// PostStop fails the pending rescale requests, so that their callers can retry with the next
// keeper.
func (k *keeper) PostStop(*actor.Context) {
	for _, r := range k.requests {
		r.asker.Tell(actor.Failure{Err: fmt.Errorf("the node that coordinates the workers has %w during the change; try again", actor.ErrStopped)})
	}
}

func (k *keeper) Receive(ctx *actor.Context, msg any) {
	switch m := msg.(type) {
	case keepAlive:
		if k.phase == steady {
			k.enter(ctx, steady)
		}
	case tick:
		k.poll(ctx)
		k.halt(ctx)
	case rescale:
		if m.Count < 1 || len(k.requests) >= maxRescales {
			ctx.Reply(actor.Failure{Err: fmt.Errorf("refused, with %d other changes waiting; try again", len(k.requests))})
			return
		}
		k.requests = append(k.requests, rescaleRequest{m.Count, ctx.Sender()})
	case host.Halted:
		delete(k.running, m.ID)
	}
	k.advance(ctx)
}

func (k *keeper) enter(ctx *actor.Context, phase keeperPhase) {
	k.phase = phase
	if phase == halting {
		k.running = map[string]bool{}
		for _, g := range k.former {
			for i := range g.Count {
				k.running[g.id(i)] = true
			}
		}
		k.halt(ctx)
		return
	}
	k.reports = map[membership.Node]*scale{}
	k.poll(ctx)
	if phase == steady {
		for i := range k.scale.Count {
			// Ignore the error: a dropped message has already been reported as a dead letter.
			_ = k.host.Send(host.Message{ID: k.scale.id(i), Msg: host.Wake{}, From: ctx.Self()})
		}
	}
}

// advance continues the work of the keeper, the singleton that controls a daemon's number of
// workers, until it has to wait for a reply. It takes the next steps of any change to that number,
// answers the requests that are fulfilled, and starts the next queued request.
func (k *keeper) advance(ctx *actor.Context) {
	for {
		switch {
		case k.phase == discovering && k.allHostsReported():
			k.follow(ctx, adopt(k.reports, k.configured))
		case k.phase == announcing && k.allHostsReported():
			k.enter(ctx, halting)
		case k.phase == halting && len(k.running) == 0:
			k.scale = scale{generation: generation{k.scale.Revision + 1, k.scale.Target}, Configured: k.configured}
			k.enter(ctx, steady)
		case k.phase == steady && len(k.requests) > 0 && k.requests[0].count == k.scale.Count:
			k.requests[0].asker.Tell(k.scale)
			k.requests = k.requests[1:]
		case k.phase == steady && len(k.requests) > 0:
			k.follow(ctx, plan{k.scale.generation, k.requests[0].count, []generation{k.scale.generation}})
		default:
			return
		}
	}
}

// plan is the keeper's decision on which workers should run.
type plan struct {
	latest generation   // the newest generation that has been announced
	count  int          // the number of workers that should run
	alive  []generation // the generations whose workers may be running
}

// adopt returns a new keeper's plan, given the members' reports and the keeper's own
// DaemonConfig.Count. The plan keeps the newest reported number of workers, or completes an
// interrupted change of that number. If no member knows a number, or a new version of the program
// has changed the configured count, that count is used instead.
func adopt(reports map[membership.Node]*scale, configured int) plan {
	var known []scale
	for _, n := range slices.SortedFunc(maps.Keys(reports), membership.Node.Compare) {
		if s := reports[n]; s != nil && s.known() {
			known = append(known, *s)
		}
	}
	if len(known) == 0 {
		known = []scale{{generation: generation{1, configured}, Configured: configured}}
	}
	newest := slices.MaxFunc(known, func(a, b scale) int {
		return cmp.Or(cmp.Compare(a.Revision, b.Revision), cmp.Compare(a.Configured, b.Configured))
	})
	p := plan{latest: newest.generation, count: configured}
	if newest.Configured == configured {
		p.count = cmp.Or(newest.Count, newest.Target)
	}
	// One revision can have several counts, because a keeper may crash after it has reached only
	// members whose answers its successor doesn't wait for, such as joining ones.
	for _, s := range append(known, scale{generation: newest.Former}) {
		if s.Count > 0 && (s.Revision == newest.Revision || newest.Count == 0) && !slices.Contains(p.alive, s.generation) {
			p.alive = append(p.alive, s.generation)
		}
	}
	return p
}

// follow keeps the running workers if they are exactly those that p wants. Otherwise it starts a
// rescale that replaces them.
func (k *keeper) follow(ctx *actor.Context, p plan) {
	if p.count == p.latest.Count && len(p.alive) == 1 {
		k.scale = scale{generation: p.latest, Configured: k.configured}
		k.enter(ctx, steady)
		return
	}
	ctx.Log().Info().Str("daemon", k.name).Int("count", p.count).Msg("the number of workers changes")
	k.scale, k.former = scale{generation: generation{Revision: p.latest.Revision + 1}, Configured: k.configured, Target: p.count}, p.alive
	if len(p.alive) > 0 {
		k.scale.Former = slices.MaxFunc(p.alive, func(a, b generation) int { return cmp.Compare(a.Revision, b.Revision) })
	}
	k.enter(ctx, announcing)
}

// halt sends a stop request to each old worker that hasn't confirmed its stop.
func (k *keeper) halt(ctx *actor.Context) {
	for _, id := range slices.Sorted(maps.Keys(k.running)) {
		// Ignore the error: the next tick repeats the request.
		_ = k.host.Send(host.Message{ID: id, Msg: host.Halt{}, From: ctx.Self()})
	}
}

// hasReported reports whether member n has confirmed the latest change to the daemon's number of
// workers, or has answered that it doesn't run the daemon. While k is still asking the hosts for
// the current number of workers, any answer counts.
func (k *keeper) hasReported(n membership.Node) bool {
	s, ok := k.reports[n]
	return ok && (s == nil || k.phase == discovering || s.Revision >= k.scale.Revision)
}

// allHostsReported reports whether all members that may run workers have answered the keeper. When
// a rescale is being announced, the reachable members without the role must have answered too.
func (k *keeper) allHostsReported() bool {
	v := k.cluster.State()
	return !slices.ContainsFunc(v.Members(), func(m membership.Member) bool {
		counts := m.HasRole(k.config.Role) || k.phase == announcing && m.Status.IsUp() && len(v.AccusedBy(m.Node)) == 0
		return counts && m.UpNumber > 0 && m.Status != membership.Down && !k.hasReported(m.Node)
	})
}

// poll sends the sharded daemon's number of workers (its [scale]) to each member that hasn't
// confirmed that number, and asks which number the member has. While the keeper is still
// discovering the number, poll only asks.
//
// It first checks that the member runs the daemon. A member that doesn't would fail to decode these
// messages, and would log them.
func (k *keeper) poll(ctx *actor.Context) {
	for _, m := range k.cluster.State().Members() {
		if m.Status == membership.Down || k.polling[m.Node] || k.hasReported(m.Node) {
			continue
		}
		region := k.regionAt(m.Node)
		k.polling[m.Node] = true
		actor.AskAsThen(ctx, region, any(actor.Identify{}), func(_ actor.ActorIdentity, err error) {
			if err != nil {
				k.polled(ctx, m.Node, nil, isAbsent(err))
				return
			}
			if k.phase != discovering {
				ctx.Tell(region, k.scale)
			}
			actor.AskAsThen(ctx, region, any(getScale{}), func(s scale, err error) { k.polled(ctx, m.Node, &s, err == nil) })
		})
	}
}

// polled handles the result of asking member n for the daemon's number of workers. s holds the
// number and the revision that n knows, or is nil if n doesn't run the daemon. answered is false if
// the request failed.
func (k *keeper) polled(ctx *actor.Context, n membership.Node, s *scale, answered bool) {
	delete(k.polling, n)
	if !answered {
		return // the next tick tries again
	}
	k.reports[n] = s
	switch {
	case s != nil && k.phase != discovering && s.Revision > k.scale.Revision: // another keeper has run meanwhile
		k.running = nil
		k.enter(ctx, discovering)
	case !k.hasReported(n): // the scale has changed during the poll
		k.poll(ctx)
	}
	k.advance(ctx)
}
