package courier

import (
	"context"
	"fmt"
	"sync"

	"github.com/troupe-go/troupe/internal/local/outbox"
	"github.com/troupe-go/troupe/persistence"
)

// retirements records how far operators have rejected the messages for receivers whose type no
// longer exists. A rejection is stored before its first refund. Otherwise a message could be refunded,
// stay pending after a failure, and be delivered when a rollback brings the type back. It is safe for
// concurrent use.
type retirements struct {
	store store

	mu      sync.Mutex
	through map[outbox.Address]outbox.Offset
}

// readRetirements loads the rejections of earlier couriers.
func (s store) readRetirements(ctx context.Context) (*retirements, error) {
	r := &retirements{store: s, through: map[outbox.Address]outbox.Offset{}}
	for one, err := range s.queue(outbox.RejectedID(s.cfg.Senders)).Messages(ctx, 1, persistence.SeqMax) {
		if err != nil {
			return nil, err
		}
		if one.Damage != nil { // failing would stop all messages of the type, for the sake of one finished rejection
			s.sys.Log().Error().Err(one.Damage).Msg("a stored rejection for a retired type is damaged; " +
				"before that type returns, reject its remaining messages again")
			continue
		}
		r.through[one.Message.To] = r.through[one.Message.To].Max(one.Message.Offset)
	}
	return r, nil
}

func (r *retirements) rejectedThrough(to outbox.Address) outbox.Offset {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.through[to]
}

// covers reports whether the rejection of a message is stored.
func (r *retirements) covers(m *outbox.Posted) bool { return !m.Offset.After(r.rejectedThrough(m.To)) }

// add stores the rejection of a receiver's messages up to an offset, if its type is really retired.
func (r *retirements) add(ctx context.Context, to outbox.Address, through outbox.Offset) error {
	if !through.After(r.rejectedThrough(to)) {
		return nil
	}
	s, id := r.store, outbox.RejectedID(r.store.cfg.Senders)
	if err := s.checkRetired(ctx, to.Type); err != nil {
		return err
	}
	mark := outbox.Posted{Message: outbox.Message{To: to}, Offset: through, Time: s.sys.Clock().Now()}
	err := s.within(ctx, storeTimeout, func(ctx context.Context) error {
		last, err := s.cfg.Journal.Claim(ctx, id, s.epoch)
		if err == nil {
			err = s.append(ctx, id, last, [][]byte{mark.Append(nil)})
		}
		if err != nil {
			return err
		}
		return s.verify(ctx) // a successor that has already started may not have read the record
	})
	if err != nil {
		return fmt.Errorf("store the rejection; repeat it: %w", err)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.through[to] = through
	return nil
}

// checkRetired returns an error unless it is certain that no member can still decide a type's messages.
func (s store) checkRetired(ctx context.Context, receivers string) error {
	path := regionPath(receivers)
	if actorOn(ctx, s.sys, s.cfg.Cluster.State().Self, path) == present {
		return nil // the name now belongs to entities that aren't persistent
	}
	if member, found := findActor(ctx, s.cfg.Cluster, path); found != absent {
		return fmt.Errorf("the courier's node has no entities named %q, but %s has them or doesn't answer; finish the rollout first", receivers, member.Addr)
	}
	return nil
}
