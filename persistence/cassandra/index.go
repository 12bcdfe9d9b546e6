package cassandra

import (
	"context"
	"sync"

	"github.com/troupe-go/troupe/persistence/cassandra/internal/cql"
	"github.com/troupe-go/troupe/persistence/cassandra/internal/tickets"
)

// bucket is a partition of the table of pages: a minute, and one of its lanes. A log always writes to the same lane.
type bucket int64

// lanes spreads the pages of a minute over the servers.
const lanes = 8

func bucketOf(t tickets.Time, log tickets.Log) bucket {
	return bucket(t/tickets.Minute)*lanes + bucket(log%lanes)
}

func (b bucket) minute() int64 { return int64(b / lanes) }

// The index is a radix tree. A node of level 0 lists buckets, and a node of a higher level lists nodes. So readers skip any time without
// pages in a few queries, and no node has more than 1<<fanoutBits rows.
const (
	fanoutBits = 13
	levels     = 3
	lastBucket = bucket(1)<<(levels*fanoutBits) - 1 // beyond tickets.TimeMax

	addBucketCQL    = `INSERT INTO @buckets (level, parent, child) VALUES (?, ?, ?)`
	childrenCQL     = `SELECT child FROM @buckets WHERE level = ? AND parent = ? AND child >= ? LIMIT ?`
	childrenBackCQL = `SELECT child FROM @buckets WHERE level = ? AND parent = ? AND child <= ? ORDER BY child DESC LIMIT ?`
	childrenAtOnce  = 8 * lanes
)

// index lists the buckets that have pages. A bucket is listed before its first page is written.
type index struct {
	db *cql.Session

	mu    sync.Mutex
	added [levels]int64 // the children that this process has added last, plus 1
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

// direction is the order of a walk: forwards or backwards.
type direction int64

const (
	forwards  direction = 1
	backwards direction = -1
)

// walk calls visit with the buckets of each minute, beginning with the minute of a time, until visit returns false.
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

// walker is one walk.
type walker struct {
	*index
	direction direction
	visit     func(minute []bucket) (bool, error)
}

// node visits the buckets below the children of a node, from one child on. It reports whether the walk goes on.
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

// withoutLastMinute cuts off a minute that may have further buckets.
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
