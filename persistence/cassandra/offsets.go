package cassandra

import (
	"context"
	"fmt"
	"strings"

	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/cassandra/internal/cql"
	"github.com/troupe-go/troupe/persistence/projection"
)

// Each projection has its own partition, so that the saves of different projections don't contend.
const (
	selectProgress   = `SELECT name, version, offset_commit, offset_index, paused, fence, source FROM @progress`
	readProgressCQL  = selectProgress + ` WHERE name = ?`
	firstProgressCQL = selectProgress + ` LIMIT ?`
	nextProgressCQL  = selectProgress + ` WHERE token(name) > token(?) LIMIT ?`
	progressAtOnce   = 256
)

// Offsets implements [projection.OffsetsProvider]. Its Claim and Save methods fail unless this
// process owns the journal; see [Config].Owner.
func (s *Store) Offsets() projection.Offsets { return s.offsets }

// progressRecords implements [projection.RecordStore] on the progress table.
type progressRecords struct {
	s     *Store
	table versionedTable
}

func newOffsets(s *Store) projection.Offsets {
	return projection.NewOffsets(progressRecords{s, newVersionedTable("progress", `offset_commit = ?, offset_index = ?, paused = ?, fence = ?, source = ?`)})
}

// Get implements [projection.RecordStore].
func (p progressRecords) Get(ctx context.Context, name string) (found projection.Record, err error) {
	err = p.read(ctx, cql.New(readProgressCQL, name), func(_ string, r projection.Record) { found = r })
	return found, annotate("read progress", err)
}

// List implements [projection.RecordStore]. It reads the whole table.
func (p progressRecords) List(ctx context.Context, prefix string) (map[string]projection.Record, error) {
	all := map[string]projection.Record{}
	for st := cql.New(firstProgressCQL, progressAtOnce); ; {
		count := 0
		err := p.read(ctx, st, func(name string, r projection.Record) {
			count++
			st = cql.New(nextProgressCQL, name, progressAtOnce)
			if strings.HasPrefix(name, prefix) {
				all[name] = r
			}
		})
		if err != nil || count < progressAtOnce {
			return all, annotate("list progress", err)
		}
	}
}

func (p progressRecords) read(ctx context.Context, st cql.Statement, visit func(name string, r projection.Record)) error {
	var corrupt error
	err := p.s.db.Read(ctx, st, func(rows cql.Rows) {
		var name string
		var version, commit, index int64
		var fence []byte
		for r := (projection.Record{}); rows.Scan(&name, &version, &commit, &index, &r.Progress.Paused, &fence, &r.Source); {
			r.Version, r.Progress.Offset = uint64(version), persistence.Offset{Commit: uint64(commit), Index: uint64(index)}
			var ok bool
			if r.Fence, ok = decodeEpoch(fence); !ok {
				corrupt = fmt.Errorf("%w: the fence of the projection %q has %d bytes; delete its row, and rebuild its target", persistence.ErrCorrupt, name, len(fence))
			}
			visit(name, r)
		}
	})
	if err != nil {
		return err
	}
	return corrupt
}

// Swap implements [projection.RecordStore].
func (p progressRecords) Swap(ctx context.Context, name string, next projection.Record) (bool, error) {
	swapped, err := p.swap(ctx, name, next)
	return swapped, annotate("store progress", err)
}

func (p progressRecords) swap(ctx context.Context, name string, next projection.Record) (bool, error) {
	if err := p.s.beginWrite(ctx); err != nil {
		return false, err
	}
	defer p.s.writes.Done()
	if err := p.s.journal.raiseStamp(ctx, next.Fence.Cluster); err != nil {
		return false, err
	}
	at := next.Progress.Offset
	return p.s.swapRow(ctx, p.table, name, next.Version-1, next.Version,
		int64(at.Commit), int64(at.Index), next.Progress.Paused, encodeEpoch(next.Fence), next.Source)
}
