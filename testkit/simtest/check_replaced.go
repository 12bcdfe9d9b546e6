package simtest

import (
	"fmt"
	"slices"
	"time"

	"github.com/troupe-go/troupe/cluster/downing"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/actors/access"
)

// replacement records that the cluster has replaced a process while it was paused. It serves the
// invariant SB-7; see [downedChecker].
type replacement struct {
	by    *process          // the process that had downed and removed the paused one
	at    time.Duration     // when the removal margin had passed too
	peers []membership.Node // the members that weren't Down in the paused process's view
}

// watchOwners checks SB-7 whenever an entity or singleton of p is about to run.
func (d *downedChecker) watchOwners(p *process) {
	access.System(p.sys).Pauses.Observe(func(owner fmt.Stringer) {
		if r, replaced := d.replaced[p]; replaced && d.err == nil && !r.isContestedBy(p) {
			d.err = violation([]string{owner.String()}, "SB-7: %v runs on %s after a pause, although %s had removed that node and replaced it by %v",
				owner, p.node.name, r.by.node.name, r.at)
		}
	})
}

// noteReplaced is called when s.by has removed the paused process victim, and the removal margin has
// passed. It ignores a pause that is shorter than that margin, which is no reason for the removal.
func (d *downedChecker) noteReplaced(victim *process, s downDeadline) {
	_, known := d.replaced[victim]
	if known || victim.cluster == nil || d.w.Elapsed()-victim.pausedAt < s.until-s.from {
		return
	}
	v := victim.cluster.State()
	// Without automatic downing, a node that knows itself to be cut off keeps working.
	if _, off := victim.config.Downing.(downing.Off); off && len(v.Unreachable()) > 0 {
		return
	}
	r := replacement{by: s.by, at: d.w.Elapsed()}
	for _, m := range v.Members() {
		if m.Status != membership.Down {
			r.peers = append(r.peers, m.Node)
		}
	}
	d.replaced[victim] = r
	d.w.Sometimes("a paused process was replaced", 1)
}

// isContestedBy reports whether the replaced process p has since downed other members, and carries
// on as a cluster of its own. That takes an operator who has downed the side that the strategy keeps.
func (r replacement) isContestedBy(p *process) bool {
	v := p.cluster.State()
	isGone := func(n membership.Node) bool {
		m, member := v.Member(n)
		return !member || m.Status == membership.Down
	}
	return !isGone(p.cluster.Self()) && slices.ContainsFunc(r.peers, isGone)
}
