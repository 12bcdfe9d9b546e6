package audit

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/actors/access"
)

// roundEvery is the interval at which the auditor asks the members which singletons and shards they
// run.
const roundEvery = 10 * time.Second

const actorName = "audit"

// Claim is a node's statement to the audit that it runs a singleton or a shard.
type Claim struct {
	// Shard is the number of the shard, or -1 for a component without shards, such as a singleton.
	Shard int
	// Epoch is the epoch under which the node runs the singleton or shard. Each period of ownership
	// must have a different epoch.
	Epoch actor.Epoch
}

// Audit is one node's instance of the check for singletons and shards that run on two nodes at
// once. All methods are safe for concurrent use.
type Audit struct {
	sys  *actor.System
	self membership.Node
	view func() membership.View

	found atomic.Uint64
	// core compares the members' answers. Only the auditor actor uses it, but it is stored here so
	// that it survives a restart of that actor.
	core core

	mu      sync.Mutex
	sources []source
}

// source is a component registered with [Audit.Add]: its name, and the function that returns the
// parts of it that this node runs.
type source struct {
	what   string
	claims func() []Claim
}

// Start starts the audit on the node self. The function view must return the node's current view.
// Package cluster calls Start, which fails if the system is stopping.
func Start(sys *actor.System, self membership.Node, view func() membership.View) (*Audit, error) {
	if view == nil {
		return nil, errors.New("start the audit: the function that returns the view is nil")
	}
	a := &Audit{sys: sys, self: self, view: view}
	if _, err := access.Spawner(sys).Spawn(actorName, func() actor.Actor { return auditor{a} }); err != nil {
		return nil, fmt.Errorf("start the audit: %w", err)
	}
	return a, nil
}

// Add registers a component with the audit. The parameter what is its name, such as "singleton
// clerk", and must be the same on all nodes. The function claims returns the singleton or shards
// that this node currently runs. It is called every ten seconds on a goroutine of the audit, so it
// must be safe for concurrent use and must not block. If claims is nil, Add does nothing.
func (a *Audit) Add(what string, claims func() []Claim) {
	if claims == nil {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.sources = append(a.sources, source{what, claims})
}

// Found returns how often this node, as the auditor, has found a singleton or shard running on two
// nodes.
func (a *Audit) Found() uint64 { return a.found.Load() }

// reports returns this node's answers for the given audit round: one message for each component of
// which it runs a part, or several if it runs more than maxReport shards.
func (a *Audit) reports(round uint64) (all []report) {
	a.mu.Lock()
	sources := slices.Clone(a.sources)
	a.mu.Unlock()
	for _, s := range sources {
		for part := range slices.Chunk(s.claims(), maxReport) {
			all = append(all, report{From: a.self, Round: round, What: s.what, Claims: part})
		}
	}
	return all
}

// auditor is the audit's actor, which runs on every node and reports the node's singletons and
// shards. On the oldest member, it also requests and compares the reports of all members.
type auditor struct{ *Audit }

type tick struct{}

// MarkIdlePoll lets troupetest postpone this message while the node is idle.
func (tick) MarkIdlePoll() {}

func (a auditor) PreStart(ctx *actor.Context) error {
	ctx.Every(roundEvery, tick{})
	return nil
}

func (a auditor) Receive(ctx *actor.Context) {
	switch m := ctx.Message().(type) {
	case tick:
		a.round(ctx)
	case question:
		for _, r := range a.reports(m.Round) {
			ctx.Reply(r)
		}
	case report:
		a.core.receiveReport(m)
	default:
		ctx.Unhandled()
	}
}

// round reports the duplicates found in the finished audit round, and sends the questions of the
// next round. On any node but the oldest member, it only discards the collected state.
func (a auditor) round(ctx *actor.Context) {
	v := a.view()
	oldest, _ := v.Oldest("")
	members := reachable(v)
	if oldest.Node != a.self || len(members) < 2 {
		a.core.reset()
		return
	}
	for _, twice := range a.core.next(ctx.Now(), func(n membership.Node) bool { return slices.Contains(members, n) }) {
		a.found.Add(1)
		a.sys.Publish(twice)
		ctx.Log().Error().Str("what", twice.What).
			Stringer("older", twice.Older.Node).Stringer("newer", twice.Newer.Node).
			Msgf("%v; restart the first, and see that all nodes have the same Role, Seeds and downing strategy", twice)
	}
	for _, n := range members {
		if n == a.self {
			for _, r := range a.reports(a.core.round) {
				a.core.receiveReport(r)
			}
			continue
		}
		ctx.Tell(a.sys.RefOf(actor.Location{System: a.sys.Name(), Addr: n.Addr, UID: n.UID, Path: "/system/" + actorName}), question{a.core.round})
	}
}

// reachable returns the members that are audited: those that are Up and reachable.
func reachable(v membership.View) (nodes []membership.Node) {
	unreachable := v.Unreachable()
	for _, m := range v.Members() {
		if m.Status.IsUp() && !slices.ContainsFunc(unreachable, func(u membership.Member) bool { return u.Node == m.Node }) {
			nodes = append(nodes, m.Node)
		}
	}
	return nodes
}
