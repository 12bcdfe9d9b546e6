// Package release reports which release of Troupe a program was built with, and formats the error
// message for two programs that have no protocol version in common.
//
// It also keeps a program from mixing releases of Troupe's modules; see [CheckModules]. Apart from
// that, no behaviour depends on the release.
package release
