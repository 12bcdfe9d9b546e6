package cassandra

import (
	"context"
	"encoding/binary"
	"fmt"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/cassandra/internal/cql"
	"github.com/troupe-go/troupe/persistence/cassandra/internal/tickets"
)

// CQL statements for the head of a persistence id. The head exists if its fence column isn't null.
// An ordering comparison with null is false, so each conditional write needs one form for an
// existing head and one for a missing head.
const (
	readHeadCQL   = `SELECT DISTINCT highest, deleted, fence, settled, provisional, deleted_commit, deleted_index, large, revision FROM @history WHERE id = ?`
	createHeadCQL = `UPDATE @history SET highest = 0, fence = ?, settled = ?, provisional = ? WHERE id = ? IF fence = null`
	voidCQL       = `UPDATE @history SET settled = ?, provisional = 0 WHERE id = ? IF settled < ?`
	// frontRowCQL inserts an empty row at the start of an id's partition. To return the head, a
	// server reads up to the first live row; this row saves it from scanning deleted events or
	// reading a large event.
	frontRowCQL = `INSERT INTO @history (id, section, seq) VALUES (?, -1, 0)`
	keepHeadCQL = `UPDATE @history SET provisional = 0 WHERE id = ? IF provisional > 0`
)

// getter is the signature shared by cql.Session.Get and cql.Session.GetSerial.
type getter func(ctx context.Context, st cql.Statement, dest ...any) (bool, error)

// readHead reads the head of id at QUORUM consistency. The result reflects every write that was
// acknowledged, or that a serial read has seen.
func (s *Store) readHead(ctx context.Context, id string) (tickets.Head, error) {
	return s.getHead(ctx, id, s.db.Get)
}

// readHeadSerially reads the head of id at SERIAL consistency, which first completes any
// conditional write that the replicas have accepted.
func (s *Store) readHeadSerially(ctx context.Context, id string) (tickets.Head, error) {
	return s.getHead(ctx, id, s.db.GetSerial)
}

func (s *Store) getHead(ctx context.Context, id string, get getter) (h tickets.Head, err error) {
	var fence []byte
	var settled, provisional int64
	_, err = get(ctx, cql.New(readHeadCQL, id), &h.Highest, &h.DeletedTo, &fence, &settled, &provisional, &h.DeletedAt.Commit, &h.DeletedAt.Index, &h.Large, &h.Revision)
	if err != nil || len(fence) == 0 {
		return tickets.Head{}, err
	}
	h.Fence, h.Exists = decodeEpoch(fence)
	if !h.Exists {
		return tickets.Head{}, fmt.Errorf("%w: the fence of %q has %d bytes; restore the journal from a backup", persistence.ErrCorrupt, id, len(fence))
	}
	h.Settled, h.Provisional = tickets.Time(settled), tickets.Time(provisional)
	s.announcer.observe(h.Settled) // this process's later appends follow the events of id
	return h, nil
}

// settle blocks the unfinished appends to id that were announced at or before t, so that they can
// never succeed, and returns the resulting head. A writer announces each append to the journal's
// readers before it stores the events. Even a process that doesn't own the journal may call settle:
// no event changes, and an affected writer simply announces its append again.
func (s *Store) settle(ctx context.Context, id string, t tickets.Time) (tickets.Head, error) {
	for range maxSwaps {
		h, err := s.readHeadSerially(ctx, id)
		switch {
		case err != nil || h.Excludes(t):
			return h, err
		case !h.Exists:
			_, err = s.db.Swap(ctx, cql.New(createHeadCQL, encodeEpoch(actor.Epoch{}), int64(t), 0, id))
		case h.Settled < t:
			_, err = s.db.Swap(ctx, cql.New(voidCQL, int64(t), id, int64(t)))
		default:
			_, err = s.db.Swap(ctx, cql.New(keepHeadCQL, id))
		}
		if err != nil {
			return h, cql.Harmless(ctx, err)
		}
	}
	return tickets.Head{}, errContended("the head of " + id)
}

// HighestSeq implements [persistence.EventReader].
func (s *Store) HighestSeq(ctx context.Context, id string) (uint64, error) {
	h, err := s.head(ctx, id)
	return h.Highest, annotate("highest sequence number", err)
}

// ReadHead implements [persistence.Repairer].
func (s *Store) ReadHead(ctx context.Context, id string) (persistence.Head, error) {
	h, err := s.head(ctx, id)
	return h, annotate("read head", err)
}

func (s *Store) head(ctx context.Context, id string) (persistence.Head, error) {
	if err := persistence.CheckID(id); err != nil {
		return persistence.Head{}, err
	}
	h, err := s.readHead(ctx, id)
	return h.Head, err
}

// encodeEpoch encodes e so that Cassandra's bytewise comparison matches the order of epochs.
func encodeEpoch(e actor.Epoch) []byte {
	b := binary.BigEndian.AppendUint64(make([]byte, 0, 24), e.Cluster)
	b = binary.BigEndian.AppendUint64(b, e.Node)
	return binary.BigEndian.AppendUint64(b, e.Count)
}

func decodeEpoch(b []byte) (e actor.Epoch, ok bool) {
	if len(b) != 24 {
		return e, false
	}
	return actor.Epoch{Cluster: binary.BigEndian.Uint64(b), Node: binary.BigEndian.Uint64(b[8:]), Count: binary.BigEndian.Uint64(b[16:])}, true
}
