package clusterrouter

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/clustered/suspicion"
)

// totalDefault is the maximum number of routees if a router's config doesn't set Total.
const totalDefault = 10_000

// filter selects the members that are eligible to run a router's routees.
type filter struct {
	roles      []string
	remoteOnly bool
	otherZones bool
	// monitoredBy is the cluster's Heartbeat.MonitoredBy.
	monitoredBy int
	suspects    suspicion.Set // members of this zone that don't answer this node
}

// inOtherZones returns the members of the other reachable zones that are eligible to run routees.
func (f filter) inOtherZones(v membership.View) (nodes []membership.Node) {
	for _, z := range v.Zones() {
		if z.Unreachable {
			continue
		}
		for _, n := range f.eligible(z.View(), suspicion.AvoidedIn(z, f.monitoredBy)) {
			if !slices.Contains(z.CutOff, n) {
				nodes = append(nodes, n)
			}
		}
	}
	return nodes
}

// avoided returns the members of this zone that count as unreachable for the router.
func (f filter) avoided(v membership.View) suspicion.Set { return f.suspects.Avoided(v, f.monitoredBy) }

// inZone returns the members of this zone that are eligible to run routees.
func (f filter) inZone(v membership.View) []membership.Node { return f.eligible(v, f.avoided(v)) }

// eligible returns the members of v, other than avoided, that are eligible to run routees. They are
// sorted oldest first, so that a new member doesn't displace existing routees.
func (f filter) eligible(v membership.View, avoided suspicion.Set) []membership.Node {
	var members []membership.Member
	for _, m := range v.Members() {
		works := membership.WeaklyUp <= m.Status && m.Status <= membership.ReadyForShutdown
		lacks := slices.ContainsFunc(f.roles, func(role string) bool { return !m.HasRole(role) })
		if works && !avoided.Has(m.Node) && !lacks && (!f.remoteOnly || m.Node != v.Self) {
			members = append(members, m)
		}
	}
	age := func(m membership.Member) uint64 { return cmp.Or(m.UpNumber, math.MaxUint64) }
	slices.SortStableFunc(members, func(a, b membership.Member) int { return cmp.Compare(age(a), age(b)) })
	nodes := make([]membership.Node, len(members))
	for i, m := range members {
		nodes[i] = m.Node
	}
	return nodes
}

// noNodesWarnAfter is how long a router may be without a node for its routees before it logs a
// warning with the reason.
const noNodesWarnAfter = 10 * time.Second

// noNodesDue is the timer message that arrives when a router has had no node for its routees for
// noNodesWarnAfter.
type noNodesDue struct{}

// nodeSelector tracks the cluster's membership for a group or pool, and selects the nodes for its
// routees. If there are none, it reports the reason to the log and to the doctor.
type nodeSelector struct {
	name string // name of the router, for warnings
	filter
	view     membership.View
	ended    bool // set once this node's membership has ended
	empty    bool // set while the router has no node for its routees
	warned   bool // set once the warning about missing routees was logged
	reported bool // set while the doctor has a report of missing routees
	// reportDue is set if the warning about missing routees was logged before this node joined. The
	// warning timer then restarts after the join, so that the doctor is informed too.
	reportDue bool
}

// follow subscribes the embedding actor to the messages that it must pass to changed.
func (s *nodeSelector) follow(ctx *actor.Context, cl *cluster.Cluster) {
	s.monitoredBy = cl.Config().Heartbeat.MonitoredBy
	suspicion.Of(ctx.System()).Subscribe(ctx.Self())
	cl.Subscribe(ctx.Self())
}

// changed records msg, a cluster.Change or a suspicion.Set. It reports whether the eligible members
// may have changed.
func (s *nodeSelector) changed(msg any) bool {
	change, ok := msg.(cluster.Change)
	if !ok {
		s.suspects, _ = msg.(suspicion.Set)
		return len(s.view.Unreachable()) > 0 // a suspicion only confirms the reports of others
	}
	s.view = change.View
	s.ended = s.ended || slices.ContainsFunc(change.Events, func(e membership.Event) bool {
		_, ended := e.(membership.Ended)
		return ended
	})
	return true
}

func (s *nodeSelector) joining() bool {
	return !s.ended && s.view.SelfMember().Status < membership.WeaklyUp
}

// incomplete reports whether the membership view may still be missing eligible members, because
// this node hasn't joined, or hasn't learnt of other zones yet.
func (s *nodeSelector) incomplete() bool {
	return s.joining() || s.otherZones && len(s.view.Zones()) == 0 && !s.warned && !s.ended
}

// shuttingDown reports whether the whole cluster is about to shut down.
func (s *nodeSelector) shuttingDown() bool {
	status := s.view.SelfMember().Status
	return status == membership.PreparingForShutdown || status == membership.ReadyForShutdown
}

// setEmpty records whether the router is without a node for its routees. If that lasts for
// noNodesWarnAfter, the actor receives a noNodesDue.
func (s *nodeSelector) setEmpty(ctx *actor.Context, empty bool) {
	switch {
	case !empty:
		ctx.CancelKey(noNodesDue{})
		s.report(ctx, nil)
	case !s.empty, s.reportDue && !s.joining():
		s.reportDue = false
		ctx.AfterKey(noNodesDue{}, noNodesWarnAfter, noNodesDue{})
	}
	s.empty = empty
}

// warn logs why the router has no routees, and informs the doctor if this node has joined. dropping
// indicates that the router no longer buffers messages, so that they become dead letters.
func (s *nodeSelector) warn(ctx *actor.Context, why string, dropping bool) {
	s.warned = true
	effect := "become dead letters"
	if !dropping && s.joining() {
		effect = "wait"
	}
	ctx.Log().Warn().Str("router", s.name).Msgf("the router has no routees, and its messages %s: %s", effect, why)
	s.reportDue = s.joining()
	if !s.reportDue { // the doctor reports a node that hasn't joined separately
		s.report(ctx, errors.New(why))
	}
}

// report informs the doctor that the router has no routees, for the reason why. If why is nil, it
// withdraws that report.
func (s *nodeSelector) report(ctx *actor.Context, why error) {
	if s.reported || why != nil {
		// Include this actor's name in the key, because the router's name alone isn't unique.
		component.FaultsOf(ctx.System()).Set(component.RouterEmpty, s.name+" "+ctx.Name(), why)
	}
	s.reported = why != nil
}

// PreRestart withdraws the doctor's report of missing routees when the embedding actor restarts.
func (s *nodeSelector) PreRestart(ctx *actor.Context, _ error) { s.report(ctx, nil) }

// PostStop withdraws the doctor's report of missing routees when the embedding actor stops.
func (s *nodeSelector) PostStop(ctx *actor.Context) { s.report(ctx, nil) }

// why returns an explanation of why no member is eligible to run routees.
func (s *nodeSelector) why() string {
	if s.joining() {
		return "this node hasn't joined a cluster"
	}
	for _, role := range s.roles {
		if !slices.ContainsFunc(s.view.Members(), func(m membership.Member) bool { return m.HasRole(role) }) {
			return fmt.Sprintf("no member has the role %q; correct the role, or start nodes with it", role)
		}
	}
	if everywhere := (filter{roles: s.roles}); s.remoteOnly && len(everywhere.eligible(s.view, s.avoided(s.view))) > 0 {
		return "RemoteOnly leaves out this node, and no other one qualifies"
	}
	return fmt.Sprintf("no member that is Up and reachable has all of the roles %q", s.roles)
}

// source supplies the routees of a cluster-aware router. When the router calls Follow, source
// spawns an actor that publishes the routees until the router cancels.
type source struct {
	cluster *cluster.Cluster
	roles   []string
	actor   func(publish func([]actor.PID)) actor.Actor
}

func (s source) Follow(publish func([]actor.PID)) (cancel func(), err error) {
	_, cancel, err = s.spawn(publish)
	return cancel, err
}

// Distributed returns true, which indicates to package router that the routees may be on other
// nodes.
func (source) Distributed() bool { return true }

// Roles returns the roles that the routees' nodes must have, for the error messages of package
// router.
func (s source) Roles() []string { return s.roles }

// DelayCause returns an error that explains why the router has no routees yet.
func (s source) DelayCause() error {
	if s.cluster.Status() < membership.WeaklyUp {
		return errors.New("the router has no routees, because this node hasn't joined a cluster")
	}
	return errors.New("the router waits until its routees are started or found on the members")
}

func (s source) spawn(publish func([]actor.PID)) (pid actor.PID, cancel func(), err error) {
	sys := s.cluster.System()
	pid, err = access.Spawner(sys).Spawn("", func() actor.Actor { return s.actor(publish) })
	return pid, func() { sys.StopActor(pid) }, err
}

// checkCommon checks the fields that pools and groups share.
func checkCommon(cl *cluster.Cluster, total int) error {
	if cl == nil {
		return errors.New("Cluster is nil")
	}
	if total < 0 {
		return errors.New("Total is negative")
	}
	return nil
}
