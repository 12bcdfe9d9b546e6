// Package release reports which release of Troupe a program was built with, and formats the error
// message for two programs that have no protocol version in common.
//
// The release is only informational. No behaviour depends on it.
package release
