// Package testca is a certificate authority for tests and benchmarks. It issues certificates for
// nodes, both valid ones and ones that must be refused, and writes them to the files that nodes
// read.
//
// Guarantees:
//
//   - By default, a certificate from [Authority.Issue] is valid for both servers and clients, for
//     the names that were given to [New], from an hour ago until a day from now. Each [Option]
//     changes one of these properties and leaves the others alone.
//   - All root authorities have the same subject but different keys, as when an operator replaces a
//     CA. Only their signatures distinguish them.
//   - The files of a [Dir] are replaced atomically: a reader sees all of the old file or all of the
//     new one. Only their owner may read them.
//
// Never use the package in production, because it doesn't protect its keys. A name or option that
// is not valid in a certificate is a bug in the test, and causes a panic.
package testca
