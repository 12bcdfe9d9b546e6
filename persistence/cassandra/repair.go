package cassandra

import (
	"context"
	"fmt"

	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/cassandra/internal/cql"
)

const (
	// setHeadCQL overwrites an id's head during a repair. It keeps the settled column, because
	// readers rely on it to block appends that they have passed. Even setting the zero head
	// therefore leaves a row.
	setHeadCQL          = `UPDATE @history SET highest = ?, deleted = ?, fence = ?, deleted_commit = 0, deleted_index = 0 WHERE id = ? IF settled = ?`
	deleteLaterCQL      = `DELETE FROM @history WHERE id = ? AND section = ? AND seq > ?`
	countedEventsAtOnce = 10_000
)

// SetHead implements [persistence.Repairer]. It needs [Config].Repair.
func (s *Store) SetHead(ctx context.Context, id string, h persistence.Head) error {
	if !s.cfg.Repair {
		return fmt.Errorf("set head: %w: the journal isn't open for repairs; stop all nodes, and set Config.Repair", persistence.ErrInvalid)
	}
	return annotate("set head", s.change(ctx, id, func() error { return s.setHead(ctx, id, h) }))
}

func (s *Store) setHead(ctx context.Context, id string, next persistence.Head) error {
	if err := s.journal.raiseStamp(ctx, next.Fence.Cluster); err != nil {
		return err
	}
	if next.Highest > 0 {
		if err := s.ids.add(ctx, id); err != nil {
			return err
		}
	}
	err := s.swapUntilApplied(id, func() (cql.Outcome, error) {
		h, err := s.settle(ctx, id, s.announcer.now())
		if err != nil {
			return 0, err
		}
		stored, err := s.countEvents(ctx, id, next.DeletedTo, min(next.Highest, h.Highest))
		if err == nil {
			err = next.CheckStored(id, stored)
		}
		if err != nil {
			return 0, err
		}
		return s.db.Swap(ctx,
			cql.New(setHeadCQL, int64(next.Highest), nullIfZero(next.DeletedTo), encodeEpoch(next.Fence), id, int64(h.Settled)),
			cql.New(deleteEventsCQL, id, int64(next.DeletedTo)),
			cql.New(frontRowCQL, id),
			cql.New(deleteLaterCQL, id, 0, int64(next.Highest)), // a conditional batch allows no IN
			cql.New(deleteLaterCQL, id, 1, int64(next.Highest)))
	})
	if err != nil || next.Highest == persistence.SeqMax {
		return err
	}
	return s.deleteUploads(ctx, id, next.Highest+1, persistence.SeqMax)
}

// countEvents counts the stored events of id with sequence numbers in (after, last]. It may stop
// counting at a gap.
func (s *Store) countEvents(ctx context.Context, id string, after, last uint64) (total uint64, err error) {
	for after < last {
		end := min(last, after+countedEventsAtOnce)
		var count uint64
		if _, err := s.db.Get(ctx, cql.New(countEventsCQL, id, int64(after+1), int64(end)), &count); err != nil || count == 0 {
			return total, err
		}
		total, after = total+count, end
	}
	return total, nil
}
