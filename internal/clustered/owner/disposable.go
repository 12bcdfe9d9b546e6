package owner

// Disposable is a marker that Troupe's own singletons embed if a new instance rebuilds its state
// from the nodes' reports. In a hand-over, such a singleton stops without waiting for its asks. Its
// remaining messages aren't forwarded, because they would be stale.
type Disposable struct{}

func (Disposable) disposable() {}

// IsDisposable reports whether a receiver embeds [Disposable].
func IsDisposable(receiver any) bool {
	_, ok := receiver.(interface{ disposable() })
	return ok
}
