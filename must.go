package troupe

import "github.com/troupe-go/troupe/internal/service"

// Must returns value if err is nil. Otherwise it ends the setup function as if that function had
// returned err: the start fails with the same error and exit code, and without a stack trace.
//
//	accounts := troupe.Must(troupe.EventSourced(n, "account", Accounts{}))
//
// Call Must only on the goroutine of a setup function or of a [Node.OnUp] task. It unwinds the
// stack with a panic that the node recovers, so anywhere else it causes an ordinary panic.
func Must[T any](value T, err error) T {
	MustSucceed(err)
	return value
}

// MustSucceed is like [Must], for a call that returns only an error, such as [Node.Register].
func MustSucceed(err error) {
	if err != nil {
		panic(service.MustFailure{Cause: err})
	}
}
