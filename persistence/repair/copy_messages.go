package repair

import (
	"context"
	"fmt"
	"strings"

	"github.com/troupe-go/troupe/internal/durablemessages/outbox"
	"github.com/troupe-go/troupe/internal/storage/journals"
	"github.com/troupe-go/troupe/persistence"
)

// A courier stores its progress as a journal offset, and offsets differ in a copy. The couriers'
// internal ids are therefore not copied, and the destination's courier starts after all copied
// messages. That is correct only if those messages were already delivered, and if that courier
// hasn't started yet.

// checkMessages returns an error if the copy would lose a durable message, or deliver one again.
func (c *copier) checkMessages(ctx context.Context) error {
	if err := c.eachTypeOfSenders(ctx, c.from, c.checkDelivered); err != nil {
		return err
	}
	return c.eachTypeOfSenders(ctx, c.to, c.checkNoNewMessage)
}

// eachTypeOfSenders calls check for each entity type that has an outbox in s, and whose ids can
// match c.prefix.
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

// checkDelivered returns an error if the source contains a durable message from the entity type
// senders that is parked, or that the courier hasn't processed yet.
func (c *copier) checkDelivered(ctx context.Context, senders string) error {
	progress, err := progressOf(ctx, c.from, senders)
	if err != nil {
		return err
	}
	for e, err := range c.from.Events(ctx, messagesOf(senders), persistence.Offset(progress.Done)) {
		if err != nil {
			return err
		}
		if e.Name == journals.HandledName {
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

// messagesOf returns a filter for the durable messages of the entity type senders. It also matches
// any application events that use the same tag.
func messagesOf(senders string) persistence.Filter {
	return persistence.Filter{Kind: senders, Tag: outbox.Tag}
}

// progressOf returns the last progress that the courier of the entity type senders saved in s, or
// its starting offset if it saved none.
func progressOf(ctx context.Context, s Store, senders string) (outbox.Progress, error) {
	start, err := s.OffsetOf(ctx, outbox.StartID(senders), 1)
	if err != nil {
		return outbox.Progress{}, err
	}
	id := outbox.ProgressID(senders)
	open := func(e persistence.Event) (uint64, []byte) { return e.Seq, e.Payload }
	progress, err := outbox.ReadProgress(s.Replay(ctx, id, 1, persistence.SeqMax), open, nil)
	if err != nil {
		return progress, fmt.Errorf("read %q: %w", id, err)
	}
	progress, _ = progress.From(senders, outbox.Offset(start)) // another journal's progress counts as none
	return progress, nil
}

// checkNoNewMessage returns an error if the source journal has a durable message that the copy
// would add to the destination. senders is the name of the sending entity type. The check is needed
// if that type's courier has already started in the destination: it would take the copied message
// for a new one, and deliver it a second time.
func (c *copier) checkNoNewMessage(ctx context.Context, senders string) error {
	for e, err := range c.from.Events(ctx, messagesOf(senders), persistence.Offset{}) {
		if err != nil {
			return err
		}
		if e.Name != journals.HandledName || !c.selects(e.PersistenceID) {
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
