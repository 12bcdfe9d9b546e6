package cassandra

import (
	"context"
	"fmt"

	"github.com/troupe-go/troupe/persistence/cassandra/internal/cql"
)

// schemaVersion is the version of the tables and of their contents.
const schemaVersion = 1

// tables has the definitions of all tables. Every table needs blocking read repair, which is Cassandra's default.
func tables() []string {
	return []string{
		// One row, which only conditional writes change.
		`CREATE TABLE IF NOT EXISTS @journal (key int PRIMARY KEY, id text, version int, owner text, stamp blob, logs int)`,
		// The head, the events and the snapshots of each persistence id. Only conditional writes change a partition.
		`CREATE TABLE IF NOT EXISTS @history (id text, section tinyint, seq bigint,
			highest bigint STATIC, deleted bigint STATIC, fence blob STATIC, settled bigint STATIC, provisional bigint STATIC,
			deleted_commit bigint STATIC, deleted_index bigint STATIC, large boolean STATIC,
			offset_commit bigint, offset_index bigint, epoch blob, name text, time bigint, tags frozen<list<text>>, payload blob, size int, checksum int,
			PRIMARY KEY (id, section, seq))`,
		// The payloads of large snapshots, and the list by which they are deleted.
		`CREATE TABLE IF NOT EXISTS @chunks (upload bigint, log int, part int, data blob, PRIMARY KEY ((upload, log), part))`,
		`CREATE TABLE IF NOT EXISTS @uploads (id text, seq bigint, upload bigint, log int, PRIMARY KEY (id, seq, upload, log))`,
		// The open logs. A row that returns after its tombstone has expired is sealed again, so tombstones needn't stay long.
		`CREATE TABLE IF NOT EXISTS @register (key int, log int, top bigint STATIC, beat bigint, promise bigint, PRIMARY KEY (key, log))
			WITH gc_grace_seconds = 10800`,
		`CREATE TABLE IF NOT EXISTS @seals (log int PRIMARY KEY, seal bigint)`,
		// The pages of tickets, by minute and lane, and a tree of the buckets that have pages.
		`CREATE TABLE IF NOT EXISTS @pages (bucket bigint, time bigint, log int, tickets blob, PRIMARY KEY (bucket, time, log))`,
		`CREATE TABLE IF NOT EXISTS @buckets (level int, parent bigint, child bigint, PRIMARY KEY ((level, parent), child))`,
		`CREATE TABLE IF NOT EXISTS @progress (name text PRIMARY KEY, version bigint, writer bigint, offset_commit bigint, offset_index bigint, paused boolean, fence blob, source text)`,
		`CREATE TABLE IF NOT EXISTS @leases (name text PRIMARY KEY, version bigint, writer bigint, owner blob, fencing_token bigint, nanoseconds bigint)`,
	}
}

// prepareSchema creates the keyspace and the tables that are missing.
func prepareSchema(ctx context.Context, db *cql.Session, at location) error {
	if _, err := db.Get(ctx, cql.New(`SELECT name FROM @leases WHERE name = '-'`), nil); err == nil {
		return nil
	}
	statements := tables()
	if at.replication > 0 {
		keyspace := fmt.Sprintf(`CREATE KEYSPACE IF NOT EXISTS %q WITH replication = {'class': 'NetworkTopologyStrategy', 'replication_factor': %d}`, at.keyspace, at.replication)
		statements = append([]string{keyspace}, statements...)
	}
	for _, text := range statements {
		if err := db.Driver().Query(cql.Qualify(text, at.keyspace)).ExecContext(ctx); err != nil {
			return err
		}
	}
	return nil
}
