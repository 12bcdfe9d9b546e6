package erasures

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/gossip"
	"github.com/troupe-go/troupe/internal/storage/appends"
	"github.com/troupe-go/troupe/internal/storage/journals"
	"github.com/troupe-go/troupe/internal/storage/retention"
	"github.com/troupe-go/troupe/internal/wire"
	"github.com/troupe-go/troupe/persistence"
)

// maxRecords is how many records one sweep handles.
const maxRecords = 1000

// Kind describes one entity type and its stores. The type's persistence ids have the form Name +
// "/" + entity id.
type Kind struct {
	Name      string
	Journal   persistence.Journal
	Snapshots persistence.SnapshotStore // the entities' snapshot store; nil if they have none
	// Complete resumes the erasure of a persistence id. If it is nil or fails, the ledger starts the entity instead.
	Complete func(ctx context.Context, id string) error
	// Removed returns the tombstones of the cluster's former members.
	Removed func() []gossip.Tombstone
}

// record is one postponed erasure: the events and snapshots of the persistence id are to be deleted
// up to the sequence number to.
type record struct {
	id string
	to uint64
}

func (r record) append(b []byte) []byte { return wire.AppendUvarint(wire.AppendString(b, r.id), r.to) }

func decodeRecord(payload []byte) (record, error) {
	r := wire.NewReader(payload)
	return record{r.String(), r.Uvarint()}, r.Err()
}

// Ledger stores the postponed erasures of one entity type, and sees to their completion. It is safe
// for concurrent use.
type Ledger struct {
	kind Kind
	ref  func(id string) actor.PID
	sys  *actor.System
	gate *retention.Gate
	id   string // persistence id under which the erasures are recorded

	batcher *appends.Batcher

	mu sync.Mutex
	// owed holds the incomplete erasures that the last sweep found: for each persistence id, the
	// sequence number up to which to delete.
	owed  map[string]uint64
	timer actor.Timer // starts the next check for incomplete erasures

	// cursor is the sequence number of the last erasure record that the current pass has checked,
	// and deletedTo that of the last record known to be deleted. Only sweeps use them, so they need
	// no lock.
	cursor, deletedTo uint64

	empty bool // the last check found no postponed erasures
	// removed lists the cluster's removed members as of the last check for incomplete erasures.
	removed []gossip.Tombstone
}

// Open creates the ledger in which sys records the postponed erasures of one entity type. Call it
// before the entities can start. It doesn't block.
func Open(sys *actor.System, kind Kind) (*Ledger, error) {
	gate, err := retention.Of(sys)
	if err != nil {
		return nil, err
	}
	l := &Ledger{kind: kind, sys: sys, gate: gate, id: "troupe.erasures/" + kind.Name}
	l.batcher = appends.NewBatcher(sys, l.append)
	gate.AddLedger(kind.Name, l)
	return l, nil
}

// Record durably notes that the data of the persistence id must be erased up to the sequence number
// to. Concurrent calls share one append. It implements retention.Ledger.
func (l *Ledger) Record(ctx context.Context, id string, to uint64) error {
	if err := l.batcher.Add(record{id, to}.append(nil)).Wait(ctx); err != nil {
		return fmt.Errorf("record the postponed erasure in %q: %w", l.id, err)
	}
	return nil
}

// append adds records to the end of the ledger. All nodes write to the same persistence id, so it
// retries after a conflict, which means that another node has appended first.
func (l *Ledger) append(ctx context.Context, records [][]byte) error {
	events, now := make([]persistence.Event, len(records)), l.sys.Clock().Now()
	for {
		highest, err := l.kind.Journal.HighestSeq(ctx, l.id)
		if err != nil {
			return err
		}
		for i := range events {
			events[i] = persistence.Event{Seq: highest + uint64(i) + 1, Name: journals.HandledName, Time: now, Payload: records[i]}
		}
		if err = l.kind.Journal.Append(ctx, l.id, actor.Epoch{}, events); !errors.Is(err, persistence.ErrConflict) || ctx.Err() != nil {
			return err
		}
	}
}

// PendingErasure returns the sequence number up to which the data of the persistence id still has
// to be erased, or 0. The answer comes from the latest periodic check of the postponed erasures,
// not from a new read. It implements retention.Ledger.
func (l *Ledger) PendingErasure(id string) uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.owed[id]
}
