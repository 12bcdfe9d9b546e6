package cassandra

import (
	"crypto/sha256"
	"fmt"
	"strings"

	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/cassandra/internal/cql"
)

// schemaVersion is the version of the tables and of their contents.
const schemaVersion = 1

// tablePrefix begins the name of every table; see cql.Qualify.
const tablePrefix = "troupe_"

// table is the definition of a table.
type table struct {
	name, purpose string
	columns       []string // CQL column definitions, including the primary key
	option        string   // CQL option specific to this table; may be empty
}

var tables = []table{
	{name: "journal", purpose: "The identity, the version and the owner of the journal, in one row",
		columns: []string{"key int PRIMARY KEY, id text, version int, owner text, stamp blob, logs int"}},
	{name: "history", purpose: "The head, the events and the snapshots of each persistence id",
		columns: []string{
			"id text, section tinyint, seq bigint",
			"highest bigint STATIC, deleted bigint STATIC, fence blob STATIC, settled bigint STATIC, provisional bigint STATIC",
			"deleted_commit bigint STATIC, deleted_index bigint STATIC, large boolean STATIC, revision bigint STATIC",
			"offset_commit bigint, offset_index bigint, epoch blob, name text, time bigint, tags frozen<list<text>>, payload blob, size int, checksum int",
			"PRIMARY KEY (id, section, seq)",
		},
		// Each append reads and overwrites the head of a long-lived partition. Levelled compaction
		// keeps the partition in few files, and merges tombstones with the events that they delete.
		option: "compaction = {'class': 'LeveledCompactionStrategy'}"},
	{name: "chunks", purpose: "The payloads of large snapshots",
		columns: []string{"upload bigint, log int, part int, data blob, PRIMARY KEY ((upload, log), part)"}},
	{name: "uploads", purpose: "The list by which chunks are deleted",
		columns: []string{"id text, seq bigint, upload bigint, log int, PRIMARY KEY (id, seq, upload, log)"}},
	{name: "register", purpose: "The logs of the processes that are appending",
		columns: []string{"key int, log int, top bigint STATIC, beat bigint, promise bigint, PRIMARY KEY (key, log)"},
		// Tombstones needn't stay long: if a deleted row reappears, readers see no heartbeats for
		// it and remove it again.
		option: "gc_grace_seconds = 10800"},
	{name: "seals", purpose: "The logs that readers no longer wait for",
		columns: []string{"log int PRIMARY KEY, seal bigint"}},
	{name: "pages", purpose: "The order of all appends, by minute and lane",
		columns: []string{"bucket bigint, time bigint, log int, tickets blob, PRIMARY KEY (bucket, time, log)"}},
	{name: "buckets", purpose: "A tree of the buckets that have pages",
		columns: []string{"level int, parent bigint, child bigint, PRIMARY KEY ((level, parent), child)"}},
	{name: "ids", purpose: "A tree of the persistence ids",
		columns: []string{"node blob, section tinyint, entry blob, PRIMARY KEY (node, section, entry)"}},
	{name: "progress", purpose: "The progress of projections",
		columns: []string{"name text PRIMARY KEY, version bigint, writer bigint, offset_commit bigint, offset_index bigint, paused boolean, fence blob, source text"}},
	{name: "leases", purpose: "The leases",
		columns: []string{"name text PRIMARY KEY, version bigint, writer bigint, owner blob, fencing_token bigint, nanoseconds bigint"}},
}

// create returns the CREATE TABLE statement for t. It sets blocking read repair, because readers
// rely on every quorum read seeing what an earlier one saw. It also makes a server try another
// replica after 50 ms. With the default, a percentile of recent reads, the server can wait seconds
// for a replica that has just died.
func (t table) create(keyspace string) string {
	options := []string{"ID = " + t.id(keyspace), "comment = '" + t.purpose + "'", "read_repair = 'BLOCKING'", "speculative_retry = '50ms'", "additional_write_policy = '50ms'"}
	if t.option != "" {
		options = append(options, t.option)
	}
	return fmt.Sprintf("CREATE TABLE IF NOT EXISTS %s (\n  %s\n) WITH %s",
		cql.Qualify("@"+t.name, keyspace), strings.Join(t.columns, ",\n  "), strings.Join(options, "\n  AND "))
}

// id returns the table's UUID, derived from the keyspace and table names. Two servers that create
// the table concurrently would otherwise choose different ids, and the writes to one of the two
// tables would be lost.
func (t table) id(keyspace string) string {
	sum := sha256.Sum256([]byte(keyspace + "." + tablePrefix + t.name))
	sum[6], sum[8] = sum[6]&0x0f|0x80, sum[8]&0x3f|0x80 // version 8 of RFC 9562
	return fmt.Sprintf("%x-%x-%x-%x-%x", sum[:4], sum[4:6], sum[6:8], sum[8:10], sum[10:16])
}

func createKeyspace(keyspace string, replication int) string {
	return fmt.Sprintf(`CREATE KEYSPACE IF NOT EXISTS %q WITH replication = {'class': 'NetworkTopologyStrategy', 'replication_factor': %d}`, keyspace, replication)
}

const schemaHeader = `-- The tables of a Troupe journal, version %d. Running these statements again does no harm.
-- Create the keyspace first, for example with:
--   %s
-- The nodes need the permissions SELECT and MODIFY on the keyspace. The doctor also needs SELECT on system_views.settings.
-- The ids of the tables follow from their names. To start over, choose a new keyspace: a server that misses a DROP keeps its data.
`

// Schema returns a cqlsh script that creates the journal's tables in keyspace; see
// [Config].ManualSchema. As in a URL, the name is converted to lower case unless it is in double
// quotes. The command cmd/schema of this module prints the script.
func Schema(keyspace string) (string, error) {
	name, err := parseKeyspace(keyspace)
	if err != nil {
		return "", fmt.Errorf("%w: %w", persistence.ErrInvalid, err)
	}
	script := fmt.Appendf(nil, schemaHeader, schemaVersion, createKeyspace(name, 3))
	for _, t := range tables {
		script = fmt.Appendf(script, "\n%s;\n", t.create(name))
	}
	return string(script), nil
}
