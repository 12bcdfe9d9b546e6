package cassandra

import (
	"context"
	"slices"
	"strings"

	"github.com/troupe-go/troupe/persistence/storekit"
)

// idsAtOnce is the maximum number of ids that one query reads, which keeps its result to about
// 1 MiB.
const idsAtOnce = 1000

// skippingBatches is the number of batches of heads in which one call of IDs omits deleted ids, if
// it is asked to. Cassandra can only find those by reading their heads. After these batches, IDs
// returns deleted ids too, so that the call ends in time and its caller can continue after them.
const skippingBatches = 10

// IDs implements [persistence.IDReader]. It reads the head of each id that it returns.
func (s *Store) IDs(ctx context.Context, prefix, after string, limit int) ([]string, error) {
	if limit <= 0 || len(prefix) > storekit.IDMax {
		return nil, annotate("ids", ctx.Err())
	}
	from := max(prefix, after[:min(len(after), storekit.IDMax)]+"\x00")
	var ids, candidates []string
	skips, batches := storekit.SkipsDeleted(ctx, prefix), 0
	confirm := func() error {
		batches++
		confirmed, err := s.withEvents(ctx, candidates, skips && batches <= skippingBatches)
		ids, candidates = append(ids, confirmed...), nil
		return err
	}
	l := &listing{index: s.ids, prefix: prefix, from: from, batch: min(max(limit, 16), idsAtOnce), visit: func(id string) (more bool, err error) {
		candidates = append(candidates, id)
		if len(candidates) == min(limit-len(ids), idsAtOnce) {
			err = confirm()
		}
		return len(ids) < limit, err
	}}
	_, err := l.node(ctx, "")
	if err == nil {
		err = confirm()
	}
	if err != nil {
		return nil, annotate("ids", err)
	}
	return ids, nil
}

// withEvents returns those of ids that have stored an event, reusing the slice. The index also
// contains ids whose first append failed, or that a repair has removed. If skipsDeleted is set,
// it also omits the ids whose first event was deleted.
func (s *Store) withEvents(ctx context.Context, ids []string, skipsDeleted bool) ([]string, error) {
	err := forEach(ctx, len(ids), func(ctx context.Context, i int) error {
		h, err := s.readHead(ctx, ids[i])
		if h.Highest == 0 || skipsDeleted && h.DeletedTo > 0 {
			ids[i] = ""
		}
		return err
	})
	return slices.DeleteFunc(ids, func(id string) bool { return id == "" }), err
}

// listing is a traversal of the trie of persistence ids in sorted order. It merges the ids of each
// trie node with those of its ancestors.
type listing struct {
	index  *idIndex
	prefix string
	from   string // lower bound for the ids that remain to be visited
	batch  int
	visit  func(id string) (more bool, err error)
	path   []*idCursor // cursors of the trie nodes from the root to the current one
}

// idCursor is a buffered read position in the ids of one trie node.
type idCursor struct {
	node string
	ids  []string // ids read but not yet visited; empty when exhausted
	more bool     // set if the trie node may have ids that aren't read yet
}

// node visits the ids of the trie node for prefix and of its descendants. It reports whether the
// traversal should continue.
func (l *listing) node(ctx context.Context, prefix string) (bool, error) {
	own := &idCursor{node: prefix}
	if err := l.refill(ctx, own); err != nil {
		return false, err
	}
	children, err := l.index.entries(ctx, prefix, childSection, "", 256)
	if err != nil {
		return false, err
	}
	l.path = append(l.path, own)
	for _, last := range children {
		child := prefix + last
		if !l.concerns(child) {
			continue
		}
		more, err := l.merge(ctx, func(id string) bool { return id < child })
		if more {
			more, err = l.node(ctx, child)
		}
		if !more {
			return false, err
		}
	}
	more, err := l.merge(ctx, func(string) bool { return len(own.ids) > 0 })
	l.path = l.path[:len(l.path)-1]
	return more, err
}

// concerns reports whether the subtree with the prefix node can contain ids that match l.prefix and
// aren't below l.from.
func (l *listing) concerns(node string) bool {
	matches := strings.HasPrefix(node, l.prefix) || strings.HasPrefix(l.prefix, node)
	return matches && (node >= l.from || strings.HasPrefix(l.from, node))
}

// merge visits the ids of the current trie node and its ancestors in ascending order, until due
// returns false for the next id. It reports whether the traversal should continue.
func (l *listing) merge(ctx context.Context, due func(id string) bool) (bool, error) {
	for {
		var least *idCursor
		for _, c := range l.path {
			if len(c.ids) > 0 && (least == nil || c.ids[0] < least.ids[0]) {
				least = c
			}
		}
		if least == nil || !due(least.ids[0]) {
			return true, nil
		}
		id := least.ids[0]
		least.ids = least.ids[1:]
		if id >= l.from { // otherwise it is a duplicate from another trie node
			l.from = id + "\x00"
			if more, err := l.visit(id); !more || err != nil {
				return false, err
			}
		}
		if len(least.ids) == 0 && least.more {
			if err := l.refill(ctx, least); err != nil {
				return false, err
			}
		}
	}
}

func (l *listing) refill(ctx context.Context, c *idCursor) (err error) {
	c.ids, err = l.index.entries(ctx, c.node, idSection, l.from, l.batch)
	c.ids = slices.DeleteFunc(c.ids, func(id string) bool { return !strings.HasPrefix(id, l.prefix) })
	c.more = len(c.ids) == l.batch
	return err
}
