package node

import (
	"context"
	"errors"
	"log/slog"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
)

// journal is a journal that completes every write it has begun, and notices when this node
// was replaced.
//
// If an entity is stopped during a write, the write is not cancelled, because its outcome
// would then be unknown. The store limits how long a write takes.
type journal struct {
	persistence.Journal
	log *slog.Logger
	// fenced receives the first refusal because of an epoch. It must have room for one.
	fenced chan<- error
}

// Append stores events, even if ctx ends.
func (j *journal) Append(ctx context.Context, id string, epoch actor.Epoch, events []persistence.Event) error {
	return j.notice(id, epoch, j.Journal.Append(context.WithoutCancel(ctx), id, epoch, events))
}

// Submit is Append without a waiting goroutine, if the store is a [persistence.Submitter].
func (j *journal) Submit(ctx context.Context, id string, epoch actor.Epoch, events []persistence.Event, done func(error)) bool {
	store, ok := j.Journal.(persistence.Submitter)
	return ok && store.Submit(context.WithoutCancel(ctx), id, epoch, events, func(err error) { done(j.notice(id, epoch, err)) })
}

// Claim claims an id, even if ctx ends.
func (j *journal) Claim(ctx context.Context, id string, epoch actor.Epoch) (uint64, error) {
	highest, err := j.Journal.Claim(context.WithoutCancel(ctx), id, epoch)
	return highest, j.notice(id, epoch, err)
}

// notice reports a refusal because of an epoch. Only a newer owner can cause it: either the
// cluster has moved the entities of this node, or another cluster has taken over the data.
func (j *journal) notice(id string, epoch actor.Epoch, err error) error {
	if !errors.Is(err, persistence.ErrFenced) {
		return err
	}
	what := "a write was refused: this node was replaced as the owner"
	if persistence.IsOwned(err) {
		what = "a write was refused: another cluster has taken the data over"
	}
	select {
	case j.fenced <- err:
		j.log.Error(what, "error", err, "id", id, "epoch", epoch)
	default: // one is enough
	}
	return err
}
