// Package breaker provides a circuit breaker and retries for calls that can fail, such as database
// calls. The breaker refuses calls that are likely to fail, and [Retry] repeats failed calls.
//
// [New] creates a [Breaker], and [Call] runs a call through the breaker. After Config.MaxFailures
// consecutive failures, the breaker opens and refuses calls immediately. After Config.ResetTimeout,
// the breaker allows one trial call. A success closes the breaker. A failure keeps the breaker
// open, for longer each time if Config.Growth is above 1.
//
// Call and Retry block their caller. In an actor, run them through [actor.Go].
package breaker

// The state transitions are implemented by the type core, which has no lock and no clock. Breaker
// wraps a core with a mutex, and runs the user's work and callbacks without holding that mutex.
// Each transition increments core.round, and each call remembers the round in which it started.
// Results from earlier rounds are ignored, so a slow call from before the breaker opened can't be
// mistaken for the trial call.
//
// Start reading with breaker.go, then work.go.
