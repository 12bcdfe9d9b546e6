package cassandra

import (
	"context"
	"math/rand/v2"

	lru "github.com/hashicorp/golang-lru/v2"

	"github.com/troupe-go/troupe/persistence/cassandra/internal/cql"
)

// Persistence ids are indexed in a trie whose entries never move. Each trie node is a partition,
// keyed by a prefix. Its section 0 lists the last byte of each child's prefix, and its section 1
// lists ids. An id is stored in the node with the shortest matching prefix that wasn't full at the
// time, so an id that was added twice may be in two nodes. A node is listed in its parent before
// its first row is written.
const (
	childSection, idSection = 0, 1

	addEntryCQL     = `INSERT INTO @ids (node, section, entry) VALUES (?, ?, ?)`
	firstSectionCQL = `SELECT section FROM @ids WHERE node = ? LIMIT 1`
	countIDsCQL     = `SELECT count(*) FROM @ids WHERE node = ? AND section = 1`
	readEntriesCQL  = `SELECT entry FROM @ids WHERE node = ? AND section = ? AND entry >= ? LIMIT ?`
)

const (
	// nodeIDs is the number of persistence ids at which a trie node counts as full. A node can
	// exceed it by a few percent, because it is counted only occasionally, and by concurrent
	// insertions.
	nodeIDs = 4096
	// countsPerNode is the expected number of times that a trie node's ids are counted while it
	// fills. Insertions trigger a count at random, so this doesn't depend on the number of
	// processes.
	countsPerNode = 32
	maxFullNodes  = 1 << 14
)

// idIndex is the sorted index of persistence ids. It contains every id that has stored an event,
// and may contain others, such as an id whose first append failed.
type idIndex struct {
	db       *cql.Session
	capacity int
	full     *lru.Cache[string, struct{}] // prefixes of the trie nodes that are known to be full
}

func newIDIndex(db *cql.Session) *idIndex {
	full, _ := lru.New[string, struct{}](maxFullNodes) // fails only for a size below 1
	return &idIndex{db: db, capacity: nodeIDs, full: full}
}

// nodeKey returns the partition key of the trie node for prefix. It prepends a slash because the
// root's prefix is empty, and a partition key must not be.
func nodeKey(prefix string) []byte { return []byte("/" + prefix) }

// add inserts id into the index. That normally takes one read and one write, and more if it finds a
// trie node full or has to create one.
func (x *idIndex) add(ctx context.Context, id string) error {
	for depth := 0; ; depth++ {
		prefix, last := id[:depth], depth == len(id)
		if _, full := x.full.Get(prefix); full && !last {
			continue
		}
		empty, full, err := x.inspect(ctx, prefix)
		if err != nil {
			return err
		}
		if full && !last {
			x.full.Add(prefix, struct{}{})
			continue
		}
		if empty && depth > 0 {
			if err := x.db.Write(ctx, cql.New(addEntryCQL, nodeKey(id[:depth-1]), childSection, []byte{id[depth-1]})); err != nil {
				return err
			}
		}
		return x.db.Write(ctx, cql.New(addEntryCQL, nodeKey(prefix), idSection, []byte(id)))
	}
}

// inspect reports whether the trie node for prefix is empty or full. It counts the node's ids only
// occasionally. A node with a child is known to be full, so other processes needn't count it again.
func (x *idIndex) inspect(ctx context.Context, prefix string) (empty, full bool, err error) {
	var section, count int
	found, err := x.db.Get(ctx, cql.New(firstSectionCQL, nodeKey(prefix)), &section)
	switch {
	case err != nil || !found:
		return true, false, err
	case section == childSection:
		return false, true, nil
	case rand.IntN(x.capacity) >= countsPerNode:
		return false, false, nil
	}
	_, err = x.db.Get(ctx, cql.New(countIDsCQL, nodeKey(prefix)), &count)
	return false, count >= x.capacity, err
}

// entries returns up to limit entries from one section (children or ids) of the trie node for
// prefix, in order, starting at from.
func (x *idIndex) entries(ctx context.Context, prefix string, section int, from string, limit int) (all []string, err error) {
	err = x.db.Read(ctx, cql.New(readEntriesCQL, nodeKey(prefix), section, notNull([]byte(from)), limit), func(rows cql.Rows) {
		for entry := []byte(nil); rows.Scan(&entry); {
			all = append(all, string(entry))
		}
	})
	return all, err
}
