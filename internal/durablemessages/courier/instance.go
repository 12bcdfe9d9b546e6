package courier

import (
	"context"
	"fmt"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/durablemessages/courier/internal/core"
	"github.com/troupe-go/troupe/internal/durablemessages/outbox"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/projection"
)

// instance is the courier's singleton actor. It runs the projection that reads durable messages
// from the journal, and is the parent of the dispatcher, which delivers them.
type instance struct {
	store      store
	reader     actor.Actor
	dispatcher actor.PID
}

func (i *instance) PreStart(ctx *actor.Context) (err error) {
	// The dispatcher must not restart alone: it would lose buffered messages that the projection
	// has already read past. Escalating its failures takes both down together.
	escalate := actor.Supervise{Decide: func(error) actor.Directive { return actor.Escalate }}
	i.dispatcher, err = ctx.Spawn("dispatcher", func() actor.Actor { return &dispatcher{store: i.store} }, escalate)
	if err != nil {
		return err
	}
	cfg := i.store.cfg
	i.reader = actor.Typed(projection.New(projection.Config{
		Name: Name(cfg.Senders), Journal: cfg.Reader, Filter: persistence.Filter{Kind: cfg.Senders, Tag: outbox.Tag}, Epoch: i.store.epoch,
		Target: &target{i.store, actor.Narrow[any](i.dispatcher)}, BatchMax: 2000, Retry: actor.Backoff{Max: 2 * time.Second},
		MayMissDeleted: true, // the outbox has its own hold, which lasts until a message is delivered
	}))
	return i.reader.(actor.PreStarter).PreStart(ctx)
}

func (i *instance) PostStop(ctx *actor.Context) {
	if i.reader != nil {
		i.reader.(actor.PostStopper).PostStop(ctx)
	}
}

func (i *instance) Receive(ctx *actor.Context, msg any) {
	if rewind, ok := msg.(projection.Rewind); ok && i.readOffset(ctx).Before(rewind.After) {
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

// readOffset returns the offset up to which the courier's projection has read the journal.
func (i *instance) readOffset(ctx *actor.Context) persistence.Offset {
	for _, running := range projection.Running(ctx.System()) {
		if running.Ref.PID() == ctx.Self() {
			return running.Status.Offset
		}
	}
	return persistence.Offset{}
}

// target is the projection.Target that passes messages and progress to the dispatcher. It doesn't
// wait for their delivery, so the projection reads ahead of the saved progress.
type target struct {
	store      store
	dispatcher actor.Ref[any]
}

// The requests that the projection's target sends to the dispatcher.
type (
	// getProgress asks the dispatcher where the projection should resume. The reply waits until the
	// stored progress has been loaded.
	getProgress struct {
		actor.Returns[projection.Progress]
	}
	// readOffer passes newly read messages to the dispatcher, which replies once it has buffered
	// them, and has saved a pause or a resume.
	readOffer struct {
		actor.Returns[done]
		read core.Read
		keys []usedKey // the keys with which the messages were decrypted
	}
)

func (t *target) Claim(ctx context.Context, _ string, _ actor.Epoch) (projection.Progress, error) {
	return actor.Ask(ctx, t.dispatcher, getProgress{})
}

func (t *target) Save(ctx context.Context, _ string, _ actor.Epoch, _, to projection.Progress) error {
	return t.readOffer(ctx, nil, to)
}

func (t *target) Apply(ctx context.Context, _ string, _ actor.Epoch, events []projection.Event, _, to projection.Progress) error {
	messages := make([]*outbox.Posted, 0, len(events))
	for _, e := range events {
		if m, ok := e.Value.(outbox.Message); ok { // an application event may also have the outbox tag
			messages = append(messages, &outbox.Posted{Message: m, From: outbox.AddressOf(e.PersistenceID), Seq: e.Seq, Time: e.Time, Offset: outbox.Offset(e.Offset)})
		}
	}
	return projection.Outage(t.readOffer(ctx, messages, to))
}

// readOffer decrypts messages that were just read from the journal, passes them to the dispatcher,
// and waits until it accepts them.
//
// Before passing them on, it verifies that no newer courier has taken over. A newer courier may
// have parked some messages, which allows their senders to delete the originals. The read would
// then have missed those messages, and without the check this courier would deliver later messages
// ahead of them.
func (t *target) readOffer(ctx context.Context, messages []*outbox.Posted, to projection.Progress) error {
	request := readOffer{read: core.Read{Reached: outbox.Offset(to.Offset), Paused: to.Paused}}
	var err error
	// Decrypt before verifying the epoch, because a newer courier also deletes the keys of the
	// messages that it parks.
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
