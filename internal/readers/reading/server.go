package reading

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/actors/await"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/failure/contain"
	"github.com/troupe-go/troupe/internal/readers/states"
	"github.com/troupe-go/troupe/persistence"
)

// maxQueries is how many queries a node answers at the same time.
const maxQueries = 512

// server reads an entity type's stored data on behalf of nodes that don't host that type. It is a
// virtual ref, so an unused server costs nothing.
type server struct {
	sys  *actor.System
	busy atomic.Int32
}

// serve makes sys answer other nodes' queries for the stored data of entities, unless it does so
// already.
func serve(sys *actor.System) error {
	_, err := actor.Extension(sys, func(sys *actor.System) (*server, error) {
		s := &server{sys: sys}
		if err := register(sys.Registry()); err != nil {
			return nil, err
		}
		ref := sys.NewRef(serverPath, s)
		return s, sys.Resolve(serverPath, func(string) (actor.PID, bool) { return ref, true })
	})
	return err
}

// Deliver implements [actor.Handler].
func (s *server) Deliver(msg any, from actor.PID) error {
	q, ok := msg.(query)
	if !ok {
		s.sys.Drop(actor.PID{}, msg, from, actor.DropRefused)
		return fmt.Errorf("only a query can be sent to %s", serverPath)
	}
	if s.busy.Add(1) > maxQueries {
		s.busy.Add(-1)
		return from.TellFrom(actor.Failure{Err: fmt.Errorf("%w: %d reads for other nodes are in progress", actor.ErrOverloaded, maxQueries)}, actor.PID{})
	}
	s.sys.Executor().Go(func() {
		defer s.busy.Add(-1)
		var reply any
		reply, err := s.answer(q, from)
		if err != nil {
			reply = actor.Failure{Err: err}
		}
		_ = from.TellFrom(reply, actor.PID{}) // a drop is counted, and the client asks another host
	})
	return nil
}

func (s *server) answer(q query, asker actor.PID) (r result, err error) {
	defer contain.PanicAs(&err)
	types, err := component.RegistryOf[*Type](s.sys)
	if err != nil {
		return r, err
	}
	t, ok := types.Get(q.Type)
	if !ok || t.cfg.Hosts != nil {
		return r, fmt.Errorf("%w: the node doesn't host the entities %q", persistence.ErrUnavailable, q.Type)
	}
	ctx, cancel := await.Limit(t.running, s.sys, queryTimeout)
	defer cancel()
	access.System(s.sys).Asks.OnCancel(asker, cancel)
	stores := &t.cfg.Persistence
	switch q.Subject {
	case highestSeq:
		r.Highest, err = stores.Journal.HighestSeq(ctx, q.ID)
	case events:
		return readPage(ctx, stores.Journal, q)
	case snapshot:
		if stores.Snapshots != nil {
			r.Snapshot, err = stores.Snapshots.LoadSnapshot(ctx, q.ID, q.To)
		}
	case changes:
		r.Changes, err = t.changes.AwaitChanges(ctx, q.After, min(q.EventsMax, maxSearchEvents))
	case newNote:
		err = t.ReplaceNote(ctx, q.ID, states.Note{Version: q.From, Payload: q.Payload})
	case renewSnapshot:
		if entityID, ok := strings.CutPrefix(q.ID, t.persistenceID("")); ok {
			t.renew(entityID)
		}
	default:
		err = fmt.Errorf("%w: this release doesn't know the query %d", persistence.ErrUnavailable, q.Subject)
	}
	return r, err
}

// readPage reads one page of the events that q asks for. If an error occurs after some events, it
// returns those events without the error, which the next query then runs into.
func readPage(ctx context.Context, journal persistence.EventReader, q query) (r result, err error) {
	bytes := 0
	for e, err := range journal.Replay(ctx, q.ID, q.From, q.To) {
		if err != nil && len(r.Events) == 0 {
			return r, err
		}
		if err != nil || len(r.Events) == pageEvents || bytes >= pageBytes {
			r.More = true
			break
		}
		r.Events, bytes = append(r.Events, e), bytes+len(e.Payload)
	}
	return r, nil
}
