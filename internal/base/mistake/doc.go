// Package mistake detects common programming errors in user actors, such as a lifecycle method with
// the wrong signature, and logs each error once per Go type.
//
// Every actor system has a [Reporter]:
//
//	reporter := access.System(sys).Mistakes
package mistake

// The runtime calls the checks in this package, and Reporter suppresses duplicate warnings. The
// checks only log, and prefer missing an error to raising a false alarm.
//
// Start reading with reporter.go, then hook.go and request.go.
