// Command artifactstate is the main example of Troupe: an HTTP service whose state lives in
// sharded, event-sourced entities on a cluster of five processes.
//
// Without flags, the command is a launcher that starts all five processes. With -node, it runs a
// single node. README.md explains how to use the service and which faults it survives.
package main

// This package only turns the command line into configuration, for package launch (all five
// processes) or for package node (a single node). The launcher starts its own executable five
// times, with -node and -supervised.
//
// Start reading with main.go, then one.go and all.go.
