//go:build !protoactor

package main

// otherRuntimes lists the other actor runtimes to measure. There are none in this build, because
// Proto.Actor needs the build tag protoactor.
func otherRuntimes() []string { return nil }

func newProtoActor() messaging { panic("build with -tags protoactor") }
