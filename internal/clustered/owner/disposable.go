package owner

// Disposable is embedded by Troupe's own singletons whose successor starts from what the nodes
// report. Such an instance stops without waiting for its asks, and passes on no messages, which
// would be stale.
type Disposable struct{}

func (Disposable) disposable() {}

// IsDisposable reports whether a receiver embeds [Disposable].
func IsDisposable(receiver any) bool {
	_, ok := receiver.(interface{ disposable() })
	return ok
}
