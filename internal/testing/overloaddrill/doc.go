// Command overloaddrill is the service of the overload drill. Its test runs three processes of the service, offers them more
// than they can do, and prints how much they answer.
//
//	make overload            the full drill, which needs a machine to itself
//	.ci/run --only overload  the short form, with wide margins
//
// The bottleneck is a simulated disk, so the capacity is the same on every machine. Only one row overloads the
// processor, and measures its capacity first. Requests arrive at random times, whether or not earlier requests were answered.
package main

// Reading order: main.go, disk.go.
