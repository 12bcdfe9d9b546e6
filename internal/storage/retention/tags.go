package retention

import (
	"context"
	"fmt"
	"slices"
)

func (r *Reader) tag() string {
	if r.Tag == nil {
		return ""
	}
	return r.Tag()
}

// needing returns the queues of the readers that must handle events of d before it runs. If one of the
// id's readers selects by tag, it searches the events for that tag.
func (g *Gate) needing(ctx context.Context, d *Deletion) ([]*queue, error) {
	queues := g.queuesOf(d)
	var wanted []string
	tags := make([]string, len(queues))
	for i, q := range queues {
		tags[i] = q.tag()
		// A routine deletion also stores the tags of the readers for which it doesn't wait.
		if tags[i] != "" && (q.Await != nil || !d.Erases) && !slices.Contains(wanted, tags[i]) {
			wanted = append(wanted, tags[i])
		}
	}
	if err := d.search(ctx, wanted); err != nil {
		return nil, err
	}
	needing := queues[:0]
	for i, q := range queues {
		if q.Await != nil && (tags[i] == "" || slices.Contains(d.found, tags[i])) {
			needing = append(needing, q)
		}
	}
	return needing, nil
}

// search sets d.found. Stored events don't change, so a waiting deletion reads them again only if a
// reader with another tag has appeared.
func (d *Deletion) search(ctx context.Context, wanted []string) error {
	if !slices.ContainsFunc(wanted, func(tag string) bool { return !slices.Contains(d.searched, tag) }) {
		return nil
	}
	found, err := d.FindTags(ctx, wanted)
	if err != nil {
		return fmt.Errorf("the tags of %q can't be read or stored: %w", d.ID, err)
	}
	d.searched, d.found = wanted, found
	return nil
}
