package courier

import (
	"cmp"
	"context"
	"fmt"

	"github.com/troupe-go/troupe/internal/durablemessages/courier/internal/core"
	"github.com/troupe-go/troupe/internal/durablemessages/outbox"
	"github.com/troupe-go/troupe/internal/durablemessages/relay"
	"github.com/troupe-go/troupe/internal/storage/journals"
	"github.com/troupe-go/troupe/internal/wire"
	"github.com/troupe-go/troupe/persistence"
)

// When an operator rejects a message, the receiver normally stores the refusal. This file handles
// the two cases in which the receiver can't do so: the message is unreadable, or the receiver's
// entity type is "retired", meaning that it no longer exists.

// rejectDamaged discards an unreadable parked message, if an operator has rejected it. The
// message's sender and IfRefused command are unknown, so it is only recorded as a dead letter.
func (a attempt) rejectDamaged(ctx context.Context, placeholder *outbox.Posted, damage error) (core.Sent, error) {
	// The message's real offset is unknown, so it is discarded only if the operator has rejected
	// all messages or exactly this placeholder. A damaged dead letter is discarded without asking:
	// it has no receiver that an operator could name, and no content to lose.
	if !a.all && a.reject != placeholder.Offset && a.To != core.DeadLetters() {
		return core.Sent{Err: fmt.Errorf("%w; restore it, or give it up with troupe outbox reject", damage)}, nil
	}
	if err := a.storeDeadLetters(ctx, a.deadLetterFor(placeholder, damage.Error())); err != nil {
		return core.Sent{}, err
	}
	return core.Sent{Decided: 1, Through: placeholder.Offset}, nil
}

// deadLetterFor returns the dead letter for a message m that the courier itself discards. No entity
// has stored this dead letter, so it has no offset, and StoredQueue.Append never skips it as a
// duplicate.
func (a attempt) deadLetterFor(m *outbox.Posted, reason string) []*outbox.Posted {
	letter := outbox.Message{Purpose: outbox.Dead, To: m.From, Command: outbox.Encoded{Name: m.Command.Name}, Reason: reason}
	return []*outbox.Posted{{Message: letter, From: a.To, Time: a.store.sys.Clock().Now()}}
}

// rejectForRetiredType returns messages that an operator has rejected to their senders. The courier
// does this on behalf of a receiver whose entity type no longer exists.
func (a attempt) rejectForRetiredType(ctx context.Context, messages []*outbox.Posted) (sent core.Sent, _ error) {
	decided, err := timed(a.store, func(c context.Context) (outbox.Offset, error) { return a.lastDecided(c, messages[0].Offset) })(ctx)
	if err != nil {
		return sent, fmt.Errorf("the rejection is stored, and continues once the history of %v is readable or repaired: %w", a.To, err)
	}
	for _, m := range messages {
		if !a.retired.covers(m) {
			break
		}
		// The receiver may have decided a message just before its last host stopped. Returning that
		// message to its sender would give it a second outcome.
		if m.Offset.After(decided) {
			sent.Err = a.returnToSender(ctx, m)
		}
		if sent.Err != nil {
			break
		}
		sent.Decided, sent.Through = sent.Decided+1, sent.Through.Max(m.Offset)
	}
	return sent, nil
}

// returnToSender delivers the IfRefused command of m to the sender of m. If there is no such
// command, or it can't be decoded, returnToSender stores a dead letter.
func (a attempt) returnToSender(ctx context.Context, m *outbox.Posted) error {
	sys, reason := a.store.sys, persistence.ErrRejected.Error()
	if m.IfRefused.Name == "" {
		return a.storeDeadLetters(ctx, a.deadLetterFor(m, reason))
	}
	if _, err := sys.Registry().Decode(sys.Scope(), m.IfRefused.Name, m.IfRefused.Payload); err != nil {
		return a.storeDeadLetters(ctx, a.deadLetterFor(m, fmt.Sprintf("%s, and its IfRefused can't be decoded: %v", reason, err)))
	}
	returned := *m
	returned.From = a.To
	returned.Message = outbox.Message{Purpose: outbox.Returned, To: m.From, Command: m.IfRefused, Reason: reason, Carried: m.Carried}
	// The sender detects duplicates by the original offset, which must ascend within each log name.
	// Operators reject the messages of different receivers in any order, so each receiver needs its
	// own log name.
	back := attempt{Send: core.Send{To: m.From}, store: a.store, log: a.log + a.To.Digest()}
	sent, err := back.offerAndWait(ctx, []*outbox.Posted{&returned})
	if sent.Decided == 1 {
		return nil
	}
	return fmt.Errorf("the rejection is stored, and continues once the sender %v handles its IfRefused: %w", m.From, cmp.Or(err, sent.Err, relay.ErrMoved))
}

// historyPage is how many events of a receiver lastDecided reads at a time.
const historyPage = 256

// lastDecided returns the offset of the last durable message that the receiver has accepted or
// refused. It searches the receiver's events backwards as far as the offset since, and then its
// snapshot. For a message older than since, it may therefore return zero. It also returns zero if
// the receiver's history is in another journal, which the program no longer opens.
func (a attempt) lastDecided(ctx context.Context, since outbox.Offset) (decided outbox.Offset, _ error) {
	cfg, id := a.store.cfg, a.To.String()
	to, err := cfg.Journal.HighestSeq(ctx, id)
	if err != nil {
		return decided, err
	}
	for ; to > 0; to -= min(to, historyPage) {
		stored, err := cfg.Reader.OffsetOf(ctx, id, to)
		if err != nil {
			return decided, err
		}
		if since.After(outbox.Offset(stored)) { // the remaining events are older than the message, or deleted
			break
		}
		for e, err := range cfg.Journal.Replay(ctx, id, to-min(to, historyPage)+1, to) {
			if err != nil { // a damaged event may be the decision
				return decided, err
			}
			if e.Name == journals.HandledName {
				record, _ := journals.DecodeRecord(e.Payload) // a malformed record counts as far as it is readable
				decided = decided.Max(a.decidedIn(record))
			}
		}
		if decided != (outbox.Offset{}) {
			return decided, nil
		}
	}
	return a.decidedInSnapshot(ctx)
}

func (a attempt) decidedInSnapshot(ctx context.Context) (outbox.Offset, error) {
	snapshots, ok := a.store.cfg.Reader.(persistence.SnapshotStore)
	if !ok {
		return outbox.Offset{}, nil
	}
	snapshot, err := snapshots.LoadSnapshot(ctx, a.To.String(), persistence.SeqMax)
	if err == nil && snapshot.Skipped > 0 {
		err = fmt.Errorf("%w: the latest snapshot is damaged", persistence.ErrCorrupt)
	}
	_, records, _ := journals.UnwrapSnapshot(snapshot.Name, snapshot.Payload)
	return a.decidedIn(records...), err
}

// decidedIn returns the offset that the receiver's positions among records hold for this courier,
// or zero if there is none.
func (a attempt) decidedIn(records ...journals.Record) (at outbox.Offset) {
	for _, record := range records {
		if record.Key != journals.PositionsKey {
			continue
		}
		for _, v := range record.Values {
			at.Restore(a.log, v.Name, relay.ReadPosition(wire.NewReader(v.Payload)).Offset)
		}
	}
	return at
}
