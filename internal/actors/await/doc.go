// Package await provides timed waits that use an actor system's clock and executor, so that the
// simulator can control them.
package await
