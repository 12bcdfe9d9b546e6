// Package breaker provides a circuit breaker and retries for calls that can fail, such as database
// calls. The breaker refuses calls that are likely to fail, and [Retry] repeats failed calls.
//
// [New] creates a [Breaker], and [Call] runs a call through the breaker. After Config.MaxFailures
// consecutive failures, the breaker opens and refuses calls immediately. After Config.ResetTimeout,
// the breaker admits one trial call. A success closes the breaker. A failure keeps the breaker
// open, for longer each time if Config.Growth is above 1.
//
// Call and Retry block their caller. In an actor, run them through [actor.Go].
package breaker

// Reading order: breaker, work, retry.
