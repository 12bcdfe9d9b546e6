// Package health runs the health checks of a node and keeps their latest results.
//
// Package management registers the checks and serves the probes. Package doctor turns the results
// into findings, which all other views show. So a probe and a finding have the same source.
package health
