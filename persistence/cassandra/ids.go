package cassandra

import (
	"context"
	"math/rand/v2"

	lru "github.com/hashicorp/golang-lru/v2"

	"github.com/troupe-go/troupe/persistence/cassandra/internal/cql"
)

// The ids are in a trie whose entries never move. A node is a partition for a prefix; it has the last bytes of its children in
// section 0, and ids in section 1. An id is in the first node along its bytes that wasn't full when the id was added, so an id that
// was added twice may be in two nodes. A node is listed in its parent before it gets its first row.
const (
	childSection, idSection = 0, 1

	addEntryCQL     = `INSERT INTO @ids (node, section, entry) VALUES (?, ?, ?)`
	firstSectionCQL = `SELECT section FROM @ids WHERE node = ? LIMIT 1`
	countIDsCQL     = `SELECT count(*) FROM @ids WHERE node = ? AND section = 1`
	readEntriesCQL  = `SELECT entry FROM @ids WHERE node = ? AND section = ? AND entry >= ? LIMIT ?`
)

const (
	// nodeIDs is how many ids make a node full. A node gets a few percent more, and those that are being added when it is found full.
	nodeIDs = 4096
	// countsPerNode is about how often a node is counted while it fills, however many processes fill it.
	countsPerNode = 32
	maxFullNodes  = 1 << 14
)

// idIndex lists every id that has had an event, and some that haven't.
type idIndex struct {
	db       *cql.Session
	capacity int
	full     *lru.Cache[string, struct{}] // by prefix
}

func newIDIndex(db *cql.Session) *idIndex {
	full, _ := lru.New[string, struct{}](maxFullNodes) // fails only for a size below 1
	return &idIndex{db: db, capacity: nodeIDs, full: full}
}

// nodeKey returns the partition key of a prefix, which must not be empty.
func nodeKey(prefix string) []byte { return []byte("/" + prefix) }

// add lists an id. It takes one read and one write, unless it finds a node full or empty.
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

// inspect reports the state of a node. A node with a child is full, so one process's count tells all processes.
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

// entries returns the entries of a section of a node, from one entry on.
func (x *idIndex) entries(ctx context.Context, prefix string, section int, from string, limit int) (all []string, err error) {
	err = x.db.Read(ctx, cql.New(readEntriesCQL, nodeKey(prefix), section, notNull([]byte(from)), limit), func(rows cql.Rows) {
		for entry := []byte(nil); rows.Scan(&entry); {
			all = append(all, string(entry))
		}
	})
	return all, err
}
