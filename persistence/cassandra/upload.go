package cassandra

import (
	"context"
	"errors"
	"slices"

	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/cassandra/internal/cql"
	"github.com/troupe-go/troupe/persistence/cassandra/internal/tickets"
)

// CQL statements for uploads, the chunked payloads of large snapshots. Chunks are immutable. They
// are written and deleted with the same Cassandra timestamp, so a deletion wins even against a
// write that arrives later. The uploads table, which lists them, is changed only by conditional
// writes.
const (
	listUploadCQL    = `INSERT INTO @uploads (id, seq, upload, log) VALUES (?, ?, ?, ?) IF NOT EXISTS`
	writeChunkCQL    = `INSERT INTO @chunks (upload, log, part, data) VALUES (?, ?, ?, ?) USING TIMESTAMP ?`
	readChunksCQL    = `SELECT data FROM @chunks WHERE upload = ? AND log = ? AND part >= ? LIMIT 16`
	deleteChunksCQL  = `DELETE FROM @chunks USING TIMESTAMP ? WHERE upload = ? AND log = ?`
	readUploadsCQL   = `SELECT seq, upload, log FROM @uploads WHERE id = ? AND seq >= ? AND seq <= ? LIMIT 1000`
	unlistUploadsCQL = `DELETE FROM @uploads WHERE id = ? AND (seq) >= (?) AND (seq, upload, log) <= (?, ?, ?)`
	unlistLastCQL    = `DELETE FROM @uploads WHERE id = ? AND seq = ? AND upload = ? AND log = ? IF EXISTS`
)

// chunkBytes is the size of the chunks into which a large snapshot is split. A snapshot up to this
// size is stored in a single row.
const chunkBytes = 256 << 10

// upload identifies the chunks of a large snapshot.
type upload struct {
	time tickets.Time
	log  tickets.Log
}

// upload stores the payload of snap in chunks, and returns their key. It first records the key in
// the uploads table, so that DeleteSnapshots also finds the chunks of a save that was interrupted
// or overwritten.
func (s *Store) upload(ctx context.Context, snap persistence.Snapshot) (upload, error) {
	if err := s.beginWrite(ctx); err != nil {
		return upload{}, err
	}
	defer s.writes.Done()
	h, err := s.readHead(ctx, snap.PersistenceID)
	if err == nil {
		_, err = h.Claim(snap.PersistenceID, snap.Epoch)
	}
	if err != nil {
		return upload{}, err
	}
	u := upload{s.announcer.now(), s.journal.log}
	at, log := int64(u.time), int32(u.log)
	if _, err := s.db.Swap(ctx, cql.New(listUploadCQL, snap.PersistenceID, int64(snap.Seq), at, log)); err != nil {
		return upload{}, cql.Harmless(ctx, err)
	}
	chunks := slices.Collect(slices.Chunk(snap.Payload, chunkBytes))
	return u, forEach(ctx, len(chunks), func(ctx context.Context, part int) error {
		return s.db.Write(ctx, cql.New(writeChunkCQL, at, log, part, chunks[part], at))
	})
}

// abandon deletes the chunks u after saving their snapshot has failed with cause, unless the save
// is in doubt. Any chunks left behind are removed when DeleteSnapshots covers the snapshot's
// sequence number.
func (s *Store) abandon(ctx context.Context, u upload, cause error) {
	if !errors.Is(cause, persistence.ErrInDoubt) {
		_ = s.deleteChunks(ctx, u)
	}
}

func (s *Store) deleteChunks(ctx context.Context, u upload) error {
	return s.db.Write(ctx, cql.New(deleteChunksCQL, int64(u.time), int64(u.time), int32(u.log)))
}

// download reads and joins the chunks of a large snapshot. If chunks are missing, the result is
// shorter than size.
func (s *Store) download(ctx context.Context, u upload, size int) ([]byte, error) {
	size = min(max(size, 0), persistence.SnapshotMax)
	payload := make([]byte, 0, size)
	for part, before := 0, -1; len(payload) < size && len(payload) > before; {
		before = len(payload)
		err := s.db.Read(ctx, cql.New(readChunksCQL, int64(u.time), int32(u.log), part), func(rows cql.Rows) {
			for chunk := []byte(nil); rows.Scan(&chunk); part++ {
				payload = append(payload, chunk...)
			}
		})
		if err != nil {
			return nil, err
		}
	}
	return payload, nil
}

// deleteUploads deletes the payload chunks of id's snapshots with sequence numbers in [fromSeq,
// toSeq]. The snapshots' rows must already be deleted.
func (s *Store) deleteUploads(ctx context.Context, id string, fromSeq, toSeq uint64) error {
	for {
		var all []upload
		var seq, at int64
		var log int32
		err := s.db.Read(ctx, cql.New(readUploadsCQL, id, int64(fromSeq), int64(toSeq)), func(rows cql.Rows) {
			for rows.Scan(&seq, &at, &log) {
				all = append(all, upload{tickets.Time(at), tickets.Log(log)})
			}
		})
		if err == nil && len(all) == 0 {
			return nil
		}
		if err == nil {
			err = forEach(ctx, len(all), func(ctx context.Context, i int) error { return s.deleteChunks(ctx, all[i]) })
		}
		if err == nil { // one tombstone for all rows, which replaces the earlier tombstones
			_, err = s.db.Swap(ctx, cql.New(unlistLastCQL, id, seq, at, log), cql.New(unlistUploadsCQL, id, int64(fromSeq), seq, at, log))
		}
		if err != nil {
			return inDoubt(err)
		}
	}
}
