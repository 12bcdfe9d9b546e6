package audit

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
)

// roundEvery is the time between two rounds of questions.
const roundEvery = 10 * time.Second

const actorName = "audit"

// Claim says that this node runs something.
type Claim struct {
	// Shard is the number of the shard; -1 if there are no shards.
	Shard int
	// Epoch is the epoch under which the node runs it. Each grant must have its own.
	Epoch actor.Epoch
}

// Audit is this node's part in the audit. All methods are safe for concurrent use.
type Audit struct {
	sys  *actor.System
	self membership.Node
	view func() membership.View

	found atomic.Uint64
	core  core // owned by the actor's turn; it outlives a restart

	mu      sync.Mutex
	sources []source
}

// source reports the claims on one thing.
type source struct {
	what   string
	claims func() []Claim
}

// Start makes a node take part, given a function that returns its current view. Package
// cluster calls it. It fails if the system is stopping.
//
// Start is for Troupe's own packages. It keeps working, but programs don't need it.
func Start(sys *actor.System, self membership.Node, view func() membership.View) (*Audit, error) {
	a := &Audit{sys: sys, self: self, view: view}
	if _, err := sys.Internal().Spawn(actorName, func() actor.Actor { return auditor{a} }); err != nil {
		return nil, fmt.Errorf("start the audit: %w", err)
	}
	return a, nil
}

// Add makes the audit compare who owns what, such as "singleton clerk". All nodes must use
// the same name. The function returns what this node owns at the moment. It is called every
// ten seconds on a goroutine of the audit, so it must be safe for concurrent use and must
// not block.
//
// Add is for Troupe's own packages. It keeps working, but programs don't need it.
func (a *Audit) Add(what string, claims func() []Claim) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.sources = append(a.sources, source{what, claims})
}

// Found returns how many double claims this node has found as the auditor.
func (a *Audit) Found() uint64 { return a.found.Load() }

// reports returns this node's answer to a question: a message for each thing of which it
// owns something, and more if it owns very many shards.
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

// auditor is the actor that every node has for the audit. The one on the oldest member
// asks, all answer.
type auditor struct{ *Audit }

type tick struct{}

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

// round ends a round and begins the next one, if this node is the auditor.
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

// reachable returns the nodes that take part: they are Up and can be reached.
func reachable(v membership.View) (nodes []membership.Node) {
	unreachable := v.Unreachable()
	for _, m := range v.Members() {
		if m.Status.IsUp() && !slices.ContainsFunc(unreachable, func(u membership.Member) bool { return u.Node == m.Node }) {
			nodes = append(nodes, m.Node)
		}
	}
	return nodes
}
