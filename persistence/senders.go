package persistence

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"

	"github.com/troupe-go/troupe/internal/base/unwrap"
	"github.com/troupe-go/troupe/internal/local/outbox"
	"github.com/troupe-go/troupe/internal/local/retention"
)

// senders is what a system knows about one type of entities that have stored durable messages.
type senders struct {
	started atomic.Bool // the journal has the event of outbox.StartID
	held    sync.Once   // deletions wait for the type's messages
}

// becomeSender returns the record of the entity's type. From then on, the entity's deletions wait for its messages, also on a node that
// hasn't declared the outbox, as during a rolling update or after a rollback.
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
	if gate, err := retention.Of(s.sys); err == nil { // else no deletion is admitted
		record.held.Do(func() { gate.Add(undeclaredOutbox{kind, s.cfg.Journal}.reader()) })
	}
	return record
}

// undeclaredOutbox holds the deletions of a type whose courier this node can't ask. It compares with the stored progress instead.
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

// check returns nil if the courier has dealt with all messages of an entity up to an event.
func (u undeclaredOutbox) check(ctx context.Context, id string, seq uint64) error {
	var last uint64
	for e, err := range u.journal.Replay(ctx, id, 1, seq) {
		if err != nil {
			return err
		}
		if e.Name == HandledName && len(e.Tags) > 0 && e.Tags[0] == outbox.Tag {
			last = e.Seq
		}
	}
	if last == 0 {
		return nil
	}
	reader, ok := unwrap.Breakers(u.journal).(ReadJournal)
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

// done returns the offset up to which the courier needs no message; zero if the journal is a copy in which nothing was sent.
func (u undeclaredOutbox) done(ctx context.Context, reader ReadJournal) (Offset, error) {
	id := outbox.ProgressID(u.kind)
	highest, err := u.journal.HighestSeq(ctx, id)
	if err != nil {
		return Offset{}, err
	}
	for e, err := range u.journal.Replay(ctx, id, max(highest, 1), SeqMax) { // the courier may have replaced the event meanwhile
		if err != nil {
			return Offset{}, err
		}
		record, err := outbox.DecodeRecord(e.Payload)
		if progress, ok := record.(outbox.Progress); ok || err != nil {
			return Offset(progress.Done), err
		}
	}
	return reader.OffsetOf(ctx, outbox.StartID(u.kind), 1)
}
