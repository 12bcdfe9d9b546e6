package relay

import (
	"fmt"
	"slices"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/failure/crashloop"
)

// Screen keeps a record in b from crashing one host after another. It returns the leading records
// of b that may be passed to the entity now. tookOver specifies whether the entity may have moved
// here from a crashed host.
//
// If ok is false, the caller must not process the batch. Either Screen has refused it with a
// temporary error, or Screen will resend it to the entity once other members know that this node is
// about to process it.
func (in *Inlet) Screen(guard *crashloop.Guard, b Batch, from actor.PID, tookOver bool) (_ Batch, ok bool) {
	if b.endAttempt != nil || len(b.Items) == 0 {
		return b, true
	}
	// Operators get rid of a message that crashes hosts by rejecting it, so rejections are never
	// delayed.
	if isRejected(b.Items[0]) {
		if next := slices.IndexFunc(b.Items, func(item Item) bool { return !isRejected(item) }); next > 0 {
			b.Items = b.Items[:next]
		}
		return b, true
	}
	n, attempt, delay := guard.Allow(in.describe(b), tookOver && in.isReplaying(b.Log))
	if delay != nil {
		from.Tell(Result{Err: delay})
		return b, false
	}
	b.Items = b.Items[:n]
	if attempt == nil {
		return b, true
	}
	b.endAttempt = attempt.End
	var again any = b
	if b.Items[0].Durable != nil {
		again = DurableBatch(b) // the shard may move meanwhile, and then the batch is encoded again
	}
	attempt.Announced().Notify(func() {
		// Send on another goroutine: if the latch is already open, this function runs while the
		// caller holds the lock of the entity's route.
		in.sys.Executor().Go(func() {
			if in.entity.Send(again, from) != nil { // the sender learns of the drop, and tries again
				attempt.End()
			}
		})
	})
	return b, false
}

// isReplaying reports whether the first batch from log arrived less than crashloop.ReplayFor ago,
// so that a previous host may have attempted the same records.
func (in *Inlet) isReplaying(log string) bool {
	in.mu.Lock()
	defer in.mu.Unlock()
	return in.sys.Clock().Now().Sub(in.cursor(log).opened) < crashloop.ReplayFor
}

func (in *Inlet) describe(b Batch) crashloop.Batch {
	entity := "entity " + in.entity.Type + "/" + in.entity.ID
	return crashloop.Batch{
		Source: fmt.Sprintf("log %x for %s", b.Log, entity), Title: entity, Len: len(b.Items),
		Position: func(i int) crashloop.Position {
			if m := b.Items[i].Durable; m != nil {
				return crashloop.Position{Major: m.Offset.Commit, Minor: m.Offset.Index}
			}
			return crashloop.Position{Minor: uint64(b.Items[i].At.Offset)}
		},
		Name: func(i int) string {
			if m := b.Items[i].Durable; m != nil {
				return fmt.Sprintf("durable message %s from %v (event %d)", m.Command.Name, m.From, m.Seq)
			}
			return fmt.Sprintf("feed record %T at offset %d", b.Items[i].Msg, b.Items[i].At.Offset)
		},
	}
}
