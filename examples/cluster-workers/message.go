package main

import (
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
)

type (
	// Transform asks a worker to transform a text; the answer is Transformed.
	Transform struct {
		actor.MessageOf[Transform]
		actor.Returns[Transformed]
		Text string
	}
	// Transformed is a text in capitals, and who made it.
	Transformed struct {
		Text   string
		Worker string
	}
	// Available is how a worker tells a front end that it wants work. It says so
	// again from time to time, so that one lost message does no harm.
	Available struct{}
)

// register gives the messages their names on the wire.
func register(sys *actor.System) error {
	return codec.RegisterAll(sys.Registry(),
		codec.Named[Transform]("workers.Transform.v1"),
		codec.Named[Transformed]("workers.Transformed.v1"),
		codec.Named[Available]("workers.Available.v1"),
	)
}
