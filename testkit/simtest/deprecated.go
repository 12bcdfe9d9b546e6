package simtest

// Deprecated: Renamed to [Instances].
//
//go:fix inline
type Live = Instances

// Deprecated: Renamed to [NewInstances].
//
//go:fix inline
func NewLive(w *World, what string, members *Membership) *Instances {
	return NewInstances(w, what, members)
}
