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

// An id has a head if its fence isn't null. A comparison with null is false, so each write has one form for an id with a head, and one for
// an id without.
const (
	readHeadCQL   = `SELECT DISTINCT highest, deleted, fence, settled, provisional, deleted_commit, deleted_index, large, revision FROM @history WHERE id = ?`
	createHeadCQL = `UPDATE @history SET highest = 0, fence = ?, settled = ?, provisional = ? WHERE id = ? IF fence = null`
	voidCQL       = `UPDATE @history SET settled = ?, provisional = 0 WHERE id = ? IF settled < ?`
	// To find the head, a server reads the partition up to its first live row. frontRowCQL puts a row before all others, so that the
	// server needn't pass deleted events or read a large event.
	frontRowCQL = `INSERT INTO @history (id, section, seq) VALUES (?, -1, 0)`
	keepHeadCQL = `UPDATE @history SET provisional = 0 WHERE id = ? IF provisional > 0`
)

// getter is cql.Session.Get or GetSerial.
type getter func(ctx context.Context, st cql.Statement, dest ...any) (bool, error)

// readHead returns the head of id. It has every write that was acknowledged, or that a serial read has seen.
func (s *Store) readHead(ctx context.Context, id string) (tickets.Head, error) {
	return s.getHead(ctx, id, s.db.Get)
}

// readHeadSerially returns the head of id after every write that has been accepted.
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

// settle makes sure that no append to id with a ticket up to a time can happen any more, and returns the head from then. Readers of any owner
// may call it: it changes no event, and a writer whose ticket it voids takes a new ticket.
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

// encodeEpoch returns bytes that Cassandra orders as epochs are ordered.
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
