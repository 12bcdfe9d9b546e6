// Package system starts the actor systems of the benchmarks. Unlike package nodes, it links neither
// a database driver nor package testing into the program that is measured.
package system
