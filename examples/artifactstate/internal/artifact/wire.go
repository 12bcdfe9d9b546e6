package artifact

import "github.com/troupe-go/troupe/codec"

// Register gives a stable name to every type that is sent to other nodes or stored in the
// journal. These names must never change, because stored events are decoded by them.
func Register(reg *codec.Registry) error {
	return codec.RegisterAll(reg,
		codec.Named[MarkRead]("artifactstate.MarkRead.v1"),
		codec.Named[AddToFeed]("artifactstate.AddToFeed.v1"),
		codec.Named[RemoveFromFeed]("artifactstate.RemoveFromFeed.v1"),
		codec.Named[GetState]("artifactstate.GetState.v1"),
		codec.Named[Reply]("artifactstate.Reply.v1"),
		codec.Named[ArtifactRead]("artifactstate.ArtifactRead.v1"),
		codec.Named[AddedToFeed]("artifactstate.AddedToFeed.v1"),
		codec.Named[RemovedFromFeed]("artifactstate.RemovedFromFeed.v1"),
		codec.Named[State]("artifactstate.State.v1"),
	)
}
