//go:build !protoactor

package main

import "errors"

// otherRuntimes lists the other actor runtimes to measure. There are none in this build, because
// Proto.Actor needs the build tag protoactor.
func otherRuntimes() []string { return nil }

var errNoProtoActor = errors.New("build with -tags protoactor")

func serveProtoActor() (string, error) { return "", errNoProtoActor }

func dialProtoActor(string) (exchanger, error) { return nil, errNoProtoActor }
