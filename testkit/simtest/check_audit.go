package simtest

// audited checks that no cluster has found a singleton or shard that ran on two of its
// members for long. No fault excuses that, because members that can talk to each other agree
// on one owner.
type audited struct{}

func (audited) Name() string { return "one owner, says the audit" }

// Check has nothing to do after an event.
func (audited) Check(*World) error { return nil }

// CheckEnd asks the auditors that are still alive.
func (audited) CheckEnd(w *World) error {
	for _, n := range w.nodes {
		if cl := n.Cluster(); n.Alive() && cl != nil && cl.Audit().Found() > 0 {
			return violation([]string{"runs on two nodes"}, "%v has found %d things that ran on two nodes", cl.Self(), cl.Audit().Found())
		}
	}
	return nil
}
