package repair

import (
	"context"
	"fmt"
	"strings"

	"github.com/troupe-go/troupe/internal/local/outbox"
	"github.com/troupe-go/troupe/persistence"
)

// The progress of a courier is an offset, which means nothing in a copy. So a copy has no ids of couriers, and its courier begins
// after all copied messages. That is correct only if those messages are delivered, and if the courier hasn't begun yet.

// checkMessages returns an error if the copy would lose a durable message, or deliver one again.
func (c *copier) checkMessages(ctx context.Context) error {
	if err := c.eachTypeOfSenders(ctx, c.from, c.checkDelivered); err != nil {
		return err
	}
	return c.eachTypeOfSenders(ctx, c.to, c.checkNoNewMessage)
}

// eachTypeOfSenders calls check for the types that have an outbox in a store, and of which the prefix can select an id.
func (c *copier) eachTypeOfSenders(ctx context.Context, s Store, check func(ctx context.Context, senders string) error) error {
	for id, err := range ids(ctx, s, outbox.OwnIDs) {
		if err != nil {
			return fmt.Errorf("copy: %w", err)
		}
		senders, ok := outbox.SendersOfStart(id)
		if !ok || !strings.HasPrefix(senders+"/", c.prefix) && !strings.HasPrefix(c.prefix, senders+"/") {
			continue
		}
		if err := check(ctx, senders); err != nil {
			return fmt.Errorf("copy the entities %q: %w", senders, err)
		}
	}
	return nil
}

var errUndelivered = fmt.Errorf("%w: a copy would lose durable messages. Run the nodes without new commands "+
	"until troupe outbox list shows no backlog and no lag, stop the nodes in order, and copy again", persistence.ErrConflict)

// checkDelivered returns an error if the source has a message of a type that is unread or parked.
func (c *copier) checkDelivered(ctx context.Context, senders string) error {
	progress, err := progressOf(ctx, c.from, senders)
	if err != nil {
		return err
	}
	for e, err := range c.from.Events(ctx, messagesOf(senders), persistence.Offset(progress.Done)) {
		if err != nil {
			return err
		}
		if e.Name == persistence.HandledName {
			return fmt.Errorf("the message in event %d of %q isn't known to be delivered: %w", e.Seq, e.PersistenceID, errUndelivered)
		}
	}
	if progress.Listed == 0 {
		return nil
	}
	for id, err := range ids(ctx, c.from, outbox.ParkedIDs(senders)) {
		if err != nil {
			return err
		}
		for e, err := range c.from.Replay(ctx, id, 1, persistence.SeqMax) {
			if err != nil {
				return err
			}
			parked, err := outbox.DecodePosted(e.Payload)
			if err != nil {
				return fmt.Errorf("event %d of %q: %w", e.Seq, id, err)
			}
			return fmt.Errorf("messages to %q are parked: %w", parked.To, errUndelivered)
		}
	}
	return nil
}

// messagesOf selects the messages of a type, and the application's events that have the same tag.
func messagesOf(senders string) persistence.Filter {
	return persistence.Filter{Kind: senders, Tag: outbox.Tag}
}

// progressOf returns the last progress that the courier of a type has saved in this journal, or else the courier's start.
func progressOf(ctx context.Context, s Store, senders string) (outbox.Progress, error) {
	at, err := s.OffsetOf(ctx, outbox.StartID(senders), 1)
	if err != nil {
		return outbox.Progress{}, err
	}
	start, id := outbox.Offset(at), outbox.ProgressID(senders)
	last := outbox.Progress{Start: start, Done: start}
	for e, err := range s.Replay(ctx, id, 1, persistence.SeqMax) {
		if err != nil {
			return last, err
		}
		record, err := outbox.DecodeRecord(e.Payload)
		if err != nil {
			return last, fmt.Errorf("event %d of %q: %w", e.Seq, id, err)
		}
		if progress, ok := record.(outbox.Progress); ok {
			last = progress
		}
	}
	if last.Start != start { // the offsets are those of another journal
		last.Done = start
	}
	return last, nil
}

// checkNoNewMessage returns an error if the copy would add a message of a type whose courier has begun in the destination.
func (c *copier) checkNoNewMessage(ctx context.Context, senders string) error {
	for e, err := range c.from.Events(ctx, messagesOf(senders), persistence.Offset{}) {
		if err != nil {
			return err
		}
		if e.Name != persistence.HandledName || !c.selects(e.PersistenceID) {
			continue
		}
		highest, err := c.to.HighestSeq(ctx, e.PersistenceID)
		if err != nil {
			return err
		}
		if e.Seq > highest {
			return fmt.Errorf("%w: a node has started their outbox in the destination, and would deliver the message in event %d of %q "+
				"again. Copy into a store on which no node has run with that outbox", persistence.ErrConflict, e.Seq, e.PersistenceID)
		}
	}
	return nil
}
