package memberdata

// Lists holds the unexported contents of a membership.State. The type parameters stand for the types
// of the same names in package membership, which imports this package. No slice is ever modified.
type Lists[Node, Member, Record, ReachStatus any] struct {
	Members []Member // all members, sorted by node
	Seen    []Node   // members that have seen exactly this state, sorted
	Records []Record // reports of unreachability, sorted by observer and then subject
	// Confirmed lists the members that have told this node that they have finished exiting. They are
	// still in the state, but are ignored for convergence and can't be the leader.
	Confirmed []Node
	// Worst[i] is the worst status that a relevant record reports for the i-th member. It is nil if
	// there is no such record. membership.ViewOf fills it in.
	Worst []ReachStatus
	// Source is the *gossip.State from which the lists were taken, or nil for an assembled state.
	Source any
}

// Sealed holds a value that only Troupe's own packages can access. A public type embeds it under an
// unexported name, and thereby gains no exported field or method.
type Sealed[T any] struct{ value T }

func (s Sealed[T]) get() T   { return s.value }
func (s *Sealed[T]) set(v T) { s.value = v }

// Get returns the value in the [Sealed] that holder embeds. It doesn't allocate.
func Get[T any, H interface{ get() T }](holder H) T { return holder.get() }

// Set replaces the value in the [Sealed] that holder embeds. holder escapes to the heap.
func Set[T any](holder interface{ set(T) }, v T) { holder.set(v) }

// Open returns a pointer to the value in s, for the package that has embedded s.
func Open[T any](s *Sealed[T]) *T { return &s.value }
