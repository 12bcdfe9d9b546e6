// Package intern keeps one value for each key, for as long as something refers to the
// value. All callers that ask for the same key get the same pointer, and nobody has to
// release a value.
//
// Refs to actors of other nodes, refs to entities, and the nodes behind addresses are kept
// this way: there can be any number of them over the years, and nothing tells when one is
// no longer needed, except the garbage collector.
package intern
