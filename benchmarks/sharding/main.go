// Command sharding compares sharded entities with plain actors. It measures local and remote asks,
// the rate of starts, and memory use. The README of the benchmarks explains the method.
package main

import (
	"os"

	"github.com/troupe-go/troupe/benchmarks/internal/compare"
)

func main() { os.Exit(compare.Suite{Name: "sharding", Workloads: workloads, Serve: startHost}.Main()) }
