// Package initial finds the state with which a behaviour starts. Everything that runs a user's
// behaviour calls [State], so that actors, replicas and test kits agree on that state.
package initial
