package courier

import (
	"context"
	"fmt"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/clustered/courier/internal/core"
	"github.com/troupe-go/troupe/internal/local/outbox"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/projection"
)

// instance is the actor of the singleton: the projection that reads the messages, with the dispatcher as its child.
type instance struct {
	store      store
	reader     actor.Actor
	dispatcher actor.PID
}

func (i *instance) PreStart(ctx *actor.Context) (err error) {
	// The projection's progress is only valid together with the dispatcher's window, so both end together.
	escalate := actor.Supervise{Decide: func(error) actor.Directive { return actor.Escalate }}
	i.dispatcher, err = ctx.Spawn("dispatcher", func() actor.Actor { return &dispatcher{store: i.store} }, escalate)
	if err != nil {
		return err
	}
	cfg := i.store.cfg
	i.reader = actor.Typed(projection.New(projection.Config{
		Name: Name(cfg.Senders), Journal: cfg.Reader, Filter: persistence.Filter{Kind: cfg.Senders, Tag: outbox.Tag}, Epoch: i.store.epoch,
		Target: &target{i.store, actor.Narrow[any](i.dispatcher)}, BatchMax: 2000, Retry: actor.Backoff{Max: 2 * time.Second},
	}))
	return i.reader.(actor.PreStarter).PreStart(ctx)
}

func (i *instance) PostStop(ctx *actor.Context) {
	if i.reader != nil {
		i.reader.(actor.PostStopper).PostStop(ctx)
	}
}

func (i *instance) Receive(ctx *actor.Context, msg any) {
	if rewind, ok := msg.(projection.Rewind); ok && i.hasRead(ctx).Before(rewind.After) {
		ctx.Reply(actor.Failure{Err: fmt.Errorf("%w: a courier can't be moved forward, because it would lose messages; use troupe outbox reject", persistence.ErrInvalid)})
		return
	}
	switch msg.(type) {
	case getStatus, getLag, listMessages, retry, awaitSender:
		ctx.Forward(i.dispatcher)
	default:
		i.reader.Receive(ctx)
	}
}

// hasRead returns the offset of the projection.
func (i *instance) hasRead(ctx *actor.Context) persistence.Offset {
	for _, running := range projection.Running(ctx.System()) {
		if running.Ref.PID() == ctx.Self() {
			return running.Status.Offset
		}
	}
	return persistence.Offset{}
}

// target passes the projection's messages and progress to the dispatcher. So the projection reads ahead of the saved progress.
type target struct {
	store      store
	dispatcher actor.Ref[any]
}

// The requests of a target.
type (
	// getProgress is answered once the dispatcher has read the ledger.
	getProgress struct {
		actor.Returns[projection.Progress]
	}
	// handOver is answered when the window has taken the messages.
	handOver struct {
		actor.Returns[done]
		read core.Read
		keys []usedKey // the keys with which the messages were decrypted
	}
)

func (t *target) Claim(ctx context.Context, _ string, _ actor.Epoch) (projection.Progress, error) {
	return actor.Ask(ctx, t.dispatcher, getProgress{})
}

func (t *target) Save(ctx context.Context, _ string, _ actor.Epoch, _, to projection.Progress) error {
	return t.handOver(ctx, nil, to)
}

func (t *target) Apply(ctx context.Context, _ string, _ actor.Epoch, events []projection.Event, _, to projection.Progress) error {
	messages := make([]*outbox.Posted, 0, len(events))
	for _, e := range events {
		if m, ok := e.Value.(outbox.Message); ok { // an event of the application may have the tag too
			messages = append(messages, &outbox.Posted{Message: m, From: outbox.AddressOf(e.PersistenceID), Seq: e.Seq, Time: e.Time, Offset: outbox.Offset(e.Offset)})
		}
	}
	return projection.Outage(t.handOver(ctx, messages, to))
}

// handOver first verifies that no successor had started before the read. A successor lets senders delete the messages that it has
// parked, and a later message must not overtake them.
func (t *target) handOver(ctx context.Context, messages []*outbox.Posted, to projection.Progress) error {
	request := handOver{read: core.Read{Reached: outbox.Offset(to.Offset), Paused: to.Paused}}
	var err error
	// Decrypting is part of the read, because a successor also deletes the keys of parked messages.
	if request.read.Messages, request.keys, err = t.store.decrypt(ctx, messages); err != nil {
		return err
	}
	if len(messages) > 0 {
		if err := t.store.verify(ctx); err != nil {
			t.dispatcher.Tell(storeFailed{err})
			return fmt.Errorf("verify the epoch: %w", err)
		}
	}
	_, err = actor.Ask(ctx, t.dispatcher, request)
	return err
}
