// Package release tells which release of Troupe a program was built with, and words the
// message for two programs that have no protocol version in common.
//
// The release is for people to read. No decision depends on it.
package release
