// Command remote measures message passing between two processes on one machine. It compares Troupe
// with length-prefixed frames over a bare TCP connection. The README of the benchmarks explains the
// method.
package main

import (
	"os"

	"github.com/troupe-go/troupe/benchmarks/internal/compare"
)

func main() { os.Exit(compare.Suite{Name: "remote", Workloads: workloads, Serve: serve}.Main()) }
