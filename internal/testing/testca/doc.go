// Package testca is a certificate authority for tests and benchmarks. It issues
// certificates for nodes, both valid ones and ones that must be refused, and writes them
// to the files that nodes read.
//
// Guarantees:
//
//   - Without an [Option], a certificate from [Authority.Issue] is valid at both ends of a
//     connection, for the names that were given to [New], from an hour ago until a day
//     from now. An option changes what it names and nothing else.
//   - Authorities have the same subject and different keys, as when an operator replaces
//     one: only signatures tell them apart.
//   - The files of a [Dir] are replaced atomically: a reader sees all of the old file or
//     all of the new one. Only their owner may read them.
//
// Duties of the caller: don't use it for anything that has to last or to be trusted, because
// the keys are not protected. Give names and options that are valid in a certificate: others
// are a mistake in the test itself, and panic.
package testca
