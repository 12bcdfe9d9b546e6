// Package mistake detects common programming errors in user actors, such as a lifecycle method with
// the wrong signature, and logs each error once per Go type.
//
// Every actor system has a [Reporter]:
//
//	reporter := access.System(sys).Mistakes
//
// In tests, a [SendChecker] implements access.Observer.Unsendable. It finds messages, replies and
// errors that work locally, but couldn't be encoded if the receiving component, such as a
// singleton, ran on another node.
//
// A component obtains the system's [SendCheck] when it starts:
//
//	check := access.System(sys).Sendable
//
// The check is nil outside tests, so the cost per message is one comparison. Other expensive checks
// run only if [Reporter.InTest] is true, and fail the test with [Reporter.Fail].
package mistake

// The runtime calls the checks in this package, and Reporter suppresses duplicate warnings. Its
// checks prefer missing an error to raising a false alarm.
//
// SendChecker encodes each request to a component, and remembers its sender in order to recognise
// and encode the replies. An error in a reply is wrapped instead, to detect calls of errors.Is and
// errors.As that would succeed only on the local node. SendChecker.mu is never held while a message
// is encoded or a problem is reported.
//
// Start reading with reporter.go, then request.go and sendchecker.go.
