package simtest

import "github.com/troupe-go/troupe/internal/clustered/clusteraccess"

// audited is a checker that fails the seed if the cluster's own audit has found a singleton or
// shard running on two members for a long time. No fault excuses that, because members that can
// communicate must agree on one owner.
type audited struct{}

func (audited) Name() string { return "one owner, says the audit" }

// Check has nothing to do after an event.
func (audited) Check(*World) error { return nil }

// CheckEnd returns an error if the audit on any running node has found a duplicate.
func (audited) CheckEnd(w *World) error {
	for _, n := range w.nodes {
		if cl := n.Cluster(); n.Alive() && cl != nil && clusteraccess.Of(cl.System()).Audit.Found() > 0 {
			return violation([]string{"runs on two nodes"}, "%v has found %d things that ran on two nodes", cl.Self(), clusteraccess.Of(cl.System()).Audit.Found())
		}
	}
	return nil
}
