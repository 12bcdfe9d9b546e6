// Package askoutcome keeps an error from claiming that a request had no effect, once a handler has had the request.
//
// Every ask records whether an actor has begun to handle its request. From then on, package actor marks each error of the
// ask that looks like a refusal, whoever sends the error and however. A component that only passes a request on, or refuses
// the request without an effect, calls Release of its handle.Turn. A missing call is safe: the outcome is then reported as unknown.
package askoutcome
