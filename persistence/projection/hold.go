package projection

import (
	"context"
	"errors"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/storage/retention"
	"github.com/troupe-go/troupe/persistence"
)

// HoldDeletions delays the deletion of events that filter may select until the projection behind
// ref has handled them. It affects the persistent actors of sys, so call it on every node that runs
// such actors, before they start.
//
// It applies to persistence.Config.DeleteEvents, to earlier versions of durable states and to the
// Delete effect. While the projection is behind, these operations succeed as usual, and the node
// removes the data once the projection has caught up. If the node stops before that, the actor's
// next recovery or snapshot resumes the deletion; package troupe starts any entity whose erasure is
// incomplete. Waiting deletions appear in the node's health report.
func HoldDeletions(sys *actor.System, name string, filter persistence.Filter, ref actor.Ref[Command]) error {
	gate, err := retention.Of(sys)
	if err != nil {
		return err
	}
	filter.Tag = "" // a deletion doesn't know the tags of its events
	gate.Add(retention.Reader{
		Name:  "projection " + name,
		Reads: func(id string) bool { return filter.Matches(persistence.Event{PersistenceID: id}) },
		Await: func(ctx context.Context, id string, seq uint64) error {
			_, err := actor.Ask(ctx, ref, WaitFor{At: persistence.Position{ID: id, Seq: seq}})
			if errors.Is(err, persistence.ErrInvalid) { // the event is in another journal, or in another worker's share
				return nil
			}
			return err
		},
	})
	return nil
}
