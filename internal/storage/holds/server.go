package holds

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/actors/await"
	"github.com/troupe-go/troupe/internal/storage/retention"
)

const (
	serverPath = "/system/holds"
	// maxQueries is how many queries a node answers at the same time.
	maxQueries = 1024
	// queryTimeout limits the wait for the projection. The asking node waits no longer either.
	queryTimeout = time.Second
)

// query asks a member whether it declares a hold. If it does and ID is set, it answers only when the
// projection has handled the events of that persistence id up to Seq.
type query struct {
	Hold retention.HoldKey
	ID   string
	Seq  uint64
}

// result is the reply to a [query].
type result struct{ Answer answer }

type answer uint8

const (
	unanswered answer = iota
	unknown           // the member doesn't declare the hold
	waived            // the member declares that the projection may miss deleted events
	held
)

// ask sends q to a member, which may be this node.
func (d *Directory) ask(ctx context.Context, member membership.Node, q query) (answer, error) {
	if member == d.cluster.State().Self {
		if !d.started.IsOpen() {
			return unanswered, errStarting
		}
		return answerQuery(ctx, d.gate, q)
	}
	server := d.sys.RefOf(actor.Location{System: d.sys.Name(), Addr: member.Addr, UID: member.UID, Path: serverPath})
	r, err := actor.AskAs[result](ctx, server, q)
	return r.Answer, err
}

func answerQuery(ctx context.Context, gate *retention.Gate, q query) (answer, error) {
	declared, isWaived := gate.Declared(q.Hold)
	switch {
	case isWaived:
		return waived, nil
	case len(declared) == 0:
		return unknown, nil
	case q.ID == "":
		return held, nil
	}
	for _, h := range declared {
		if err := h.Await(ctx, q.ID, q.Seq); err != nil {
			return unanswered, err
		}
	}
	return held, nil
}

// server answers the queries of other nodes. It is a virtual ref, so an unused server costs nothing.
type server struct {
	sys  *actor.System
	gate *retention.Gate
	busy atomic.Int32
}

// serve makes sys answer queries, unless it does so already.
func serve(sys *actor.System) error {
	gate, err := retention.Of(sys)
	if err != nil {
		return err
	}
	_, err = actor.Extension(sys, func(sys *actor.System) (*server, error) {
		s := &server{sys: sys, gate: gate}
		ref := sys.NewRef(serverPath, s)
		return s, errors.Join(
			codec.Register[query](sys.Registry(), "troupe.holds.Query.v1", codec.PermissionMember),
			codec.Register[result](sys.Registry(), "troupe.holds.Result.v1", codec.PermissionMember),
			sys.Resolve(serverPath, func(string) (actor.PID, bool) { return ref, true }),
		)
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
		return from.TellFrom(actor.Failure{Err: fmt.Errorf("%w: %d deletions of other nodes wait", actor.ErrOverloaded, maxQueries)}, actor.PID{})
	}
	s.sys.Executor().Go(func() {
		defer s.busy.Add(-1)
		ctx, cancel := await.Limit(context.Background(), s.sys, queryTimeout)
		defer cancel()
		found, err := answerQuery(ctx, s.gate, q)
		var reply any = result{found}
		if err != nil {
			reply = actor.Failure{Err: err}
		}
		_ = from.TellFrom(reply, actor.PID{}) // a drop is counted, and the other node asks again
	})
	return nil
}
