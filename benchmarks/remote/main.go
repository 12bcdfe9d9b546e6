// Command remote measures message passing between two processes on one machine. The workloads
// R1 to R3 compare Troupe with length-prefixed frames over a bare TCP connection. The build tag
// protoactor adds X1 to X3, which compare Troupe with Proto.Actor. The README of the benchmarks
// explains the method.
package main

import (
	"os"

	"github.com/troupe-go/troupe/benchmarks/internal/compare"
)

func main() { os.Exit(compare.Suite{Name: "remote", Workloads: workloads, Serve: serve}.Main()) }
