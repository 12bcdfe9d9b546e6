// Package prefetch lets a store read what a recovery needs together with the claim that begins the
// recovery.
//
// The recovery puts a [Request] into the context of its calls. The store's Claim fills the request,
// and the store's LoadSnapshot and Replay answer from it. All three calls still pass through types
// that wrap the store, which an optional interface would bypass.
package prefetch
