package cassandra

import (
	"context"
	"sync"

	"github.com/troupe-go/troupe/persistence/cassandra/internal/cql"
	"github.com/troupe-go/troupe/persistence/cassandra/internal/tickets"
)

// bucket is the partition key of the pages table, which records the order of appends. Each minute
// has several partitions, called lanes, and a writer always uses the same lane.
type bucket int64

// lanes is the number of partitions of the pages table for each minute. Several partitions spread
// the writes over the servers.
const lanes = 8

func bucketOf(t tickets.Time, log tickets.Log) bucket {
	return bucket(t/tickets.Minute)*lanes + bucket(log%lanes)
}

func (b bucket) minute() int64 { return int64(b / lanes) }

// The existing partitions (buckets) of the pages table are indexed in a radix tree. A tree node of
// level 0 lists buckets, and higher nodes list other nodes. Readers can thus skip any period
// without appends in a few queries, and no node has more than 1<<fanoutBits rows.
const (
	fanoutBits = 13
	levels     = 3
	// lastBucket is the highest bucket number that the tree can hold. Its minute is later than
	// tickets.TimeMax.
	lastBucket = bucket(1)<<(levels*fanoutBits) - 1

	addBucketCQL    = `INSERT INTO @buckets (level, parent, child) VALUES (?, ?, ?)`
	childrenCQL     = `SELECT child FROM @buckets WHERE level = ? AND parent = ? AND child >= ? LIMIT ?`
	childrenBackCQL = `SELECT child FROM @buckets WHERE level = ? AND parent = ? AND child <= ? ORDER BY child DESC LIMIT ?`
	childrenAtOnce  = 8 * lanes
)

// index is the stored radix tree of the partitions (buckets) that exist in the pages table. A
// bucket is added before its first page is written, so readers can't overlook a page.
type index struct {
	db *cql.Session

	mu sync.Mutex
	// added holds, for each tree level, 1 + the entry that this process wrote last, or 0 if none.
	// It avoids writing the same entries for every page.
	added [levels]int64
}

func (x *index) add(ctx context.Context, b bucket) error {
	x.mu.Lock()
	defer x.mu.Unlock()
	for level := levels - 1; level >= 0; level-- {
		child := int64(b) >> (level * fanoutBits)
		if x.added[level] == child+1 {
			continue
		}
		if err := x.db.Write(ctx, cql.New(addBucketCQL, level, child>>fanoutBits, child)); err != nil {
			return err
		}
		x.added[level] = child + 1
	}
	return nil
}

// direction is the order, forwards or backwards in time, in which [index.walk] visits buckets.
type direction int64

const (
	forwards  direction = 1
	backwards direction = -1
)

// walk calls visit for each minute in which appends were recorded, with the keys of the table
// partitions (buckets) that hold those records. It starts at the minute that contains from, and
// proceeds in direction d until visit returns false.
func (x *index) walk(ctx context.Context, from tickets.Time, d direction, visit func(minute []bucket) (bool, error)) error {
	first := bucketOf(from, 0)
	if d == backwards {
		first += lanes - 1
	}
	w := &walker{index: x, direction: d, visit: visit}
	for level, child := 0, int64(first); level < levels; level++ {
		parent := int64(first) >> ((level + 1) * fanoutBits)
		if more, err := w.node(ctx, level, parent, child); !more || err != nil {
			return err
		}
		child = parent + int64(d)
	}
	return nil
}

// walker holds the parameters of one call of [index.walk].
type walker struct {
	*index
	direction direction
	visit     func(minute []bucket) (bool, error)
}

// node visits the partition keys (buckets) below one node of the index's radix tree, starting at
// the child from. level and parent identify the node. The result reports whether the walk should
// continue.
func (w *walker) node(ctx context.Context, level int, parent, from int64) (bool, error) {
	for {
		children, err := w.children(ctx, level, parent, from)
		if err != nil {
			return false, err
		}
		complete := len(children) < childrenAtOnce
		if level == 0 && !complete {
			children = withoutLastMinute(children)
		}
		if more, err := w.descend(ctx, level, children); !more || err != nil || complete {
			return more, err
		}
		from = children[len(children)-1] + int64(w.direction)
	}
}

func (w *walker) children(ctx context.Context, level int, parent, from int64) (children []int64, err error) {
	text := childrenCQL
	if w.direction == backwards {
		text = childrenBackCQL
	}
	err = w.db.Read(ctx, cql.New(text, level, parent, from, childrenAtOnce), func(rows cql.Rows) {
		for child := int64(0); rows.Scan(&child); {
			children = append(children, child)
		}
	})
	return children, err
}

// withoutLastMinute removes the last minute's buckets from a truncated query result, because that
// minute may be incomplete. The next query reads it in full.
func withoutLastMinute(buckets []int64) []int64 {
	last := bucket(buckets[len(buckets)-1]).minute()
	for bucket(buckets[len(buckets)-1]).minute() == last {
		buckets = buckets[:len(buckets)-1]
	}
	return buckets
}

func (w *walker) descend(ctx context.Context, level int, children []int64) (more bool, err error) {
	var minute []bucket
	for i, child := range children {
		more = true
		switch {
		case level > 0 && w.direction == forwards:
			more, err = w.node(ctx, level-1, child, 0)
		case level > 0:
			more, err = w.node(ctx, level-1, child, int64(lastBucket))
		case i+1 < len(children) && bucket(children[i+1]).minute() == bucket(child).minute():
			minute = append(minute, bucket(child))
		default:
			more, err = w.visit(append(minute, bucket(child)))
			minute = nil
		}
		if !more || err != nil {
			return false, err
		}
	}
	return true, nil
}
