// Package askoutcome marks the errors of asks, so that an error never reports a request as not done
// (safe to retry) after a handler has received the request.
//
// Every ask records whether an actor has begun to handle its request. From then on, package actor
// wraps each error of the ask that looks like a refusal with [Handled], no matter who sent the
// error. A component that only forwards a request, or refuses it without any effect, undoes that
// record by calling Release on its handle.Turn. Forgetting the call is safe: the outcome is then
// reported as in doubt.
package askoutcome
