package reading

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/troupe-go/troupe/internal/failure/contain"
	"github.com/troupe-go/troupe/internal/readers/states"
	"github.com/troupe-go/troupe/internal/storage/journals"
	"github.com/troupe-go/troupe/internal/storage/latest"
	"github.com/troupe-go/troupe/persistence"
)

var _ states.Notes = (*Type)(nil)

// ReadNote implements [states.Notes].
func (t *Type) ReadNote(ctx context.Context, id string) (n states.Note, err error) {
	defer contain.PanicAs(&err) // the journal may be user code
	n.Payload, n.Version, err = latest.Value{Journal: t.cfg.Persistence.Journal, ID: id}.Load(ctx)
	if errors.Is(err, persistence.ErrCorrupt) { // the version suffices to replace a damaged note
		return n, nil
	}
	return n, err
}

// ReplaceNote implements [states.Notes].
func (t *Type) ReplaceNote(ctx context.Context, id string, n states.Note) (err error) {
	defer contain.PanicAs(&err)
	journal := t.cfg.Persistence.Journal
	if !strings.HasPrefix(id, journals.FeedsPrefix) { // no query may write to an entity's history
		return fmt.Errorf("%w: the id of a note must begin with %s", persistence.ErrInvalid, journals.FeedsPrefix)
	}
	if c, isRemote := journal.(*client); isRemote {
		return c.replaceNote(ctx, id, n)
	}
	return latest.Value{Journal: journal, ID: id}.Replace(ctx, n.Version-1, n.Payload, t.sys.Clock().Now())
}

// replaceNote asks the hosts, one after another, to store a note. Unlike a read, it tries each host only
// once, so that hosts of release 0.11 don't make it wait. The note's version keeps a write whose answer was
// lost from being applied twice.
func (c *client) replaceNote(ctx context.Context, id string, n states.Note) error {
	q, hosts := query{Subject: newNote, Type: c.typeName, ID: id, From: n.Version, Payload: n.Payload}, c.hosts()
	cause, isRefused := errors.New("no node with their role is up"), false
	first := c.sys.UID() + uint64(c.failovers.Load()) // selects the host that has answered the latest read
	for i := range uint64(len(hosts)) {
		host := hosts[(first+i)%uint64(len(hosts))]
		_, err := c.askHost(ctx, host, q)
		if err == nil || errors.Is(err, persistence.ErrConflict) || ctx.Err() != nil {
			return err
		}
		// The refusal of release 0.11 has no error value of its own.
		cause, isRefused = fmt.Errorf("%s: %w", host, err), isRefused || strings.Contains(err.Error(), "doesn't know the query")
	}
	if isRefused {
		return states.ErrNoNotes
	}
	return fmt.Errorf("%w: no host of the entities %q has written for this node: %v", persistence.ErrUnavailable, c.typeName, cause)
}
