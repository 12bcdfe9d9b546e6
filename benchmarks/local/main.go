// Command local measures message passing inside one process, compared with raw goroutines. The
// README of the benchmarks explains the method.
package main

import (
	"os"

	"github.com/troupe-go/troupe/benchmarks/internal/compare"
)

func main() { os.Exit(compare.Suite{Name: "local", Workloads: workloads, Pair: pair}.Main()) }

// pair returns a table row that compares Troupe with the better of the two plain-goroutine baselines.
func pair(r compare.Row) []compare.Row {
	ofChannels, _ := compare.Median(r.Samples[channels])
	ofQueue, _ := compare.Median(r.Samples[queue])
	better := channels
	if r.Higher == (ofQueue > ofChannels) {
		better = queue
	}
	r.Contenders = []string{better, product}
	return []compare.Row{r}
}
