package cassandra

import (
	"context"
	"slices"
	"strings"

	"github.com/troupe-go/troupe/persistence"
)

// idsAtOnce limits a query for ids to about 1 MiB.
const idsAtOnce = 1000

// IDs implements [persistence.IDReader]. It reads the head of each id that it returns.
func (s *Store) IDs(ctx context.Context, prefix, after string, limit int) ([]string, error) {
	if limit <= 0 || len(prefix) > persistence.IDMax {
		return nil, annotate("ids", ctx.Err())
	}
	from := max(prefix, after[:min(len(after), persistence.IDMax)]+"\x00")
	var ids, candidates []string
	confirm := func() error {
		confirmed, err := s.withEvents(ctx, candidates)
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

// withEvents removes the ids whose first append has failed, or that a repair has removed.
func (s *Store) withEvents(ctx context.Context, ids []string) ([]string, error) {
	err := forEach(ctx, len(ids), func(ctx context.Context, i int) error {
		h, err := s.readHead(ctx, ids[i])
		if h.Highest == 0 {
			ids[i] = ""
		}
		return err
	})
	return slices.DeleteFunc(ids, func(id string) bool { return id == "" }), err
}

// listing is a walk through the index, which merges the ids of each node with those of its ancestors.
type listing struct {
	index  *idIndex
	prefix string
	from   string // the least id that may still be visited
	batch  int
	visit  func(id string) (more bool, err error)
	path   []*idCursor // from the root to the current node
}

// idCursor is a position in the ids of a node.
type idCursor struct {
	node string
	ids  []string // read and not yet visited; empty at the end
	more bool     // the node may have further ids
}

// node visits the ids of a node and of its descendants. It reports whether the walk goes on.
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

// concerns reports whether a node or its descendants may have ids to visit.
func (l *listing) concerns(node string) bool {
	matches := strings.HasPrefix(node, l.prefix) || strings.HasPrefix(l.prefix, node)
	return matches && (node >= l.from || strings.HasPrefix(l.from, node))
}

// merge visits the least id of the nodes on the path, as long as due accepts that id. It reports whether the walk goes on.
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
		if id >= l.from { // otherwise another node has had the id too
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
