package simtest

// Live is the former name of [Instances].
//
// Deprecated: Use [Instances].
//
//go:fix inline
type Live = Instances

// NewLive is the former name of [NewInstances].
//
// Deprecated: Use [NewInstances].
//
//go:fix inline
func NewLive(w *World, what string, members *Membership) *Instances {
	return NewInstances(w, what, members)
}
