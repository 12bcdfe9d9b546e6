// Package scrape measures what a workload loses while the metrics of its nodes are read.
package scrape

// Read scrape.go.
