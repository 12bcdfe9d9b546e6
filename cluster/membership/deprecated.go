package membership

import "slices"

// Deprecated: Renamed to [Ordering].
//
//go:fix inline
type Order = Ordering

// Refused is an [Input] that reports that the node at Addr refused the connection.
//
// Deprecated: Use [NoAnswer] with Refused set.
type Refused struct{ Addr string }

func (Refused) input() {}

func (r Refused) noAnswer() NoAnswer {
	return NoAnswer{Addr: r.Addr, Why: "refuses the connection", Refused: true}
}

// WithoutObservers returns r without the records by the nodes for which drop is true.
//
// Deprecated: Use [Reachability.Keep], which also removes the records about these nodes, or
// filter [Reachability.Records].
func (r Reachability) WithoutObservers(drop func(Node) bool) Reachability {
	return Reachability{
		records:  slices.DeleteFunc(slices.Clone(r.records), func(rec Record) bool { return drop(rec.Observer) }),
		versions: slices.DeleteFunc(slices.Clone(r.versions), func(v observerVersion) bool { return drop(v.observer) }),
	}
}
