package node

import (
	"context"
	"errors"
	"log/slog"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
)

// journal wraps the store's journal in order to detect fenced writes, which show that this node has
// been replaced as an owner.
//
// It also prevents a write from being cancelled when its entity stops, because the write's outcome
// would then be unknown. The store limits how long a write takes.
type journal struct {
	persistence.Journal
	log *slog.Logger
	// fenced receives the error of the first fenced write. The channel must be buffered, because
	// the journal doesn't wait for a receiver.
	fenced chan<- error
}

// Append stores events. It ignores the cancellation of ctx.
func (j *journal) Append(ctx context.Context, id string, epoch actor.Epoch, events []persistence.Event) error {
	return j.reportIfFenced(id, epoch, j.Journal.Append(context.WithoutCancel(ctx), id, epoch, events))
}

// Submit is the asynchronous form of Append, and calls done with the result. It returns false if
// the store isn't a [persistence.Submitter] or doesn't accept the write.
func (j *journal) Submit(ctx context.Context, id string, epoch actor.Epoch, events []persistence.Event, done func(error)) bool {
	store, ok := j.Journal.(persistence.Submitter)
	return ok && store.Submit(context.WithoutCancel(ctx), id, epoch, events, func(err error) { done(j.reportIfFenced(id, epoch, err)) })
}

// Claim claims the persistence id for epoch. It ignores the cancellation of ctx.
func (j *journal) Claim(ctx context.Context, id string, epoch actor.Epoch) (uint64, error) {
	highest, err := j.Journal.Claim(context.WithoutCancel(ctx), id, epoch)
	return highest, j.reportIfFenced(id, epoch, err)
}

// reportIfFenced returns err unchanged. If err is a fencing error, reportIfFenced also sends it to
// j.fenced and logs it. Only a newer owner causes such an error: either the cluster has moved this
// node's entities, or another cluster has taken over the data.
func (j *journal) reportIfFenced(id string, epoch actor.Epoch, err error) error {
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
	default: // an earlier fencing error is already in the channel
	}
	return err
}
