package courier

import (
	"context"
	"fmt"
	"sync"

	"github.com/troupe-go/troupe/internal/durablemessages/outbox"
	"github.com/troupe-go/troupe/persistence"
)

// retirements records, for each receiver whose entity type no longer exists, the offset up to which
// operators have rejected its messages. A rejection is stored before any message is returned to its
// sender. Otherwise a message could be returned, stay pending after a failure, and also be
// delivered when a rollback brings the type back. It is safe for concurrent use.
type retirements struct {
	store store

	mu      sync.Mutex
	through map[outbox.Address]outbox.Offset
}

// readRetirements loads the rejections that earlier couriers have stored for receivers whose entity
// type no longer exists.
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

// covers reports whether an operator has rejected the durable message m while its receiver's entity
// type didn't exist.
func (r *retirements) covers(m *outbox.Posted) bool { return !m.Offset.After(r.rejectedThrough(m.To)) }

// add durably records that the given receiver's messages are rejected, up to and including the
// offset through. It fails if a member may still run the receiver's entity type.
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

// checkRetired returns nil only if it is certain that no member can still process durable messages
// for the entity type named receivers.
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
