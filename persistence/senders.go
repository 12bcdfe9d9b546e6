package persistence

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/troupe-go/troupe/internal/durablemessages/outbox"
	"github.com/troupe-go/troupe/internal/storage/journals"
	"github.com/troupe-go/troupe/internal/storage/retention"
)

// senders tracks the one-time preparations that a system makes for an entity type that sends
// durable messages.
type senders struct {
	// started is set once the journal is known to contain the marker event (outbox.StartID) at
	// which the entity type's courier begins to read.
	started atomic.Bool
	held    sync.Once // registers the check that delays deletions until messages are delivered
}

// becomeSender marks the entity as a sender of durable messages, and returns the shared entry of
// its entity type. From then on, the entity's events are deleted only after the messages in them
// are delivered. This holds even on a node that hasn't declared the outbox, as during a rolling
// update or after a rollback.
func (s *storage) becomeSender() *senders {
	s.hasSent.Store(true)
	kind := KindOf(s.cfg.ID)
	known, ok := s.counts.senders.Load(kind)
	if !ok {
		known, _ = s.counts.senders.LoadOrStore(kind, &senders{})
	}
	record := known.(*senders)
	if outbox.Of(s.sys, kind) != nil {
		return record
	}
	if gate, err := retention.Of(s.sys); err == nil { // without a gate, every deletion fails anyway
		record.held.Do(func() { gate.Add(undeclaredOutbox{kind, s.cfg.Journal}.reader()) })
	}
	return record
}

// undeclaredOutbox delays the deletion of undelivered durable messages on a node that hasn't
// declared the entity type's outbox. Such a node can't ask the courier, so it reads the courier's
// progress from the journal.
type undeclaredOutbox struct {
	kind    string
	journal Journal
}

func (u undeclaredOutbox) reader() retention.Reader {
	return retention.Reader{
		Name: "the outbox of " + u.kind, OnlyMessages: true, Reads: func(id string) bool { return KindOf(id) == u.kind }, Await: u.check,
	}
}

var errUndelivered = errors.New("a durable message isn't known to be delivered, and this node has no outbox for it: call troupe.Outbox in setup")

// check returns nil if the courier has processed all durable messages that the entity id stored up
// to the sequence number seq.
func (u undeclaredOutbox) check(ctx context.Context, id string, seq uint64) error {
	var last uint64
	for e, err := range u.journal.Replay(ctx, id, 1, seq) {
		if err != nil {
			return err
		}
		if e.Name == journals.HandledName && len(e.Tags) > 0 && e.Tags[0] == outbox.Tag {
			last = e.Seq
		}
	}
	if last == 0 {
		return nil
	}
	reader, ok := journals.UnwrapBreakers(u.journal).(ReadJournal)
	if !ok {
		return errUndelivered
	}
	at, err := reader.OffsetOf(ctx, id, last)
	if err != nil {
		return err
	}
	done, err := u.done(ctx, reader)
	if err == nil && !done.IsZero() && done.Before(at) {
		return errUndelivered
	}
	return err
}

// done returns the journal offset up to which the courier has finished with all messages. It
// returns zero if the journal is a copy (see repair.Copy) in which no message has been sent yet. It
// fails if the stored progress comes from another journal, whose offsets mean nothing here.
func (u undeclaredOutbox) done(ctx context.Context, reader ReadJournal) (Offset, error) {
	id := outbox.ProgressID(u.kind)
	highest, err := u.journal.HighestSeq(ctx, id)
	if err != nil {
		return Offset{}, err
	}
	events := u.journal.Replay(ctx, id, max(highest, 1), SeqMax) // the courier may have replaced the event meanwhile
	progress, err := outbox.ReadProgress(events, func(e Event) (uint64, []byte) { return e.Seq, e.Payload }, nil)
	if err != nil {
		return Offset{}, err
	}
	start, err := reader.OffsetOf(ctx, outbox.StartID(u.kind), 1)
	if err != nil {
		return Offset{}, err
	}
	if progress, err = progress.From(u.kind, outbox.Offset(start)); err != nil {
		return Offset{}, fmt.Errorf("%w: %w", errUndelivered, err)
	}
	return Offset(progress.Done), nil
}
