// Command appends is the service with which a test hands shared appends over between the newest release
// and the working tree. The test builds this file with both, so it may use only the API of the release.
//
// A node with the role "receivers" hosts two lists and a limit. A node with the role "senders" hosts a
// third list, which sends durable messages to the others, and the sagas that use the limit.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/projection"
	"github.com/troupe-go/troupe/persistence/sqlite"
	"github.com/troupe-go/troupe/saga"
)

const permits = 3

// receivers are the entity types of the lists that receive durable messages. The first is
// event-sourced, and the second is a durable state.
var receivers = []string{"events", "state"}

type (
	// Add adds an entry to a list, and is answered with the list's new length. Key is its command id.
	Add struct {
		actor.Returns[int]
		Key, Entry string
	}
	// Read asks for a list.
	Read struct{ actor.Returns[List] }
	// List is the state of an entity. It is also the event, which then holds the added entries.
	List struct{ Entries []string }
)

// CommandID implements [persistence.Identified].
func (a Add) CommandID() persistence.CommandID { return persistence.CommandID{Key: a.Key} }

// list is the behaviour of the entity type kind.
type list struct {
	persistence.Effects[List, List]
	kind string
}

func (b list) Decide(l List, command any) persistence.Effect[List, List] {
	add, ok := command.(Add)
	if !ok {
		return persistence.Reply(b.None(), command.(Read), l)
	}
	event := List{[]string{add.Entry}}
	if b.kind == "state" {
		event = b.Evolve(l, event)
	}
	effect := b.Persist(event)
	if b.kind == "sender" {
		for _, to := range receivers {
			effect = effect.Send(persistence.Outbox[any]{Type: to}.To("1", Add{Entry: add.Entry}))
		}
	}
	return persistence.Reply(effect, add, len(l.Entries)+1)
}

func (list) Evolve(l, added List) List { return List{slices.Concat(l.Entries, added.Entries)} }

// Calls describes the calls of the sagas in one process.
type Calls struct {
	Open, Most int
	Held       bool // set while no call may return
}

type service struct {
	node  *troupe.Node
	mux   *http.ServeMux
	lists map[string]*troupe.Entities[any]

	mu    sync.Mutex
	calls Calls
}

func main() {
	s := service{mux: http.NewServeMux(), lists: map[string]*troupe.Entities[any]{}}
	var settings troupe.Settings
	settings.Sharding.Shards = 1
	troupe.Main("appends", troupe.Options{Drivers: []persistence.Driver{sqlite.Driver{}}, Settings: &settings}, s.setup)
}

func (s *service) setup(n *troupe.Node) error {
	s.node = n
	handle(s, "/stats", func(*http.Request, any) (persistence.Stats, error) { return persistence.StatsOf(n.System()), n.Ready() })
	return errors.Join(n.Register(troupe.Named[Add]("appends.Add.v1"), troupe.Named[Read]("appends.Read.v1"), troupe.Named[List]("appends.List.v1")),
		s.startLists(), s.startSagas(), n.Serve(s.mux))
}

func listConfig(role string) (cfg troupe.EntityConfig[List, any]) {
	cfg.Sharding.Role, cfg.Persistence.RememberCommands = role, 1000
	cfg.Persistence.CommandsPerAppend = 8
	return cfg
}

func (s *service) startLists() error {
	var errs [5]error
	withSnapshots := listConfig("receivers")
	withSnapshots.Persistence.SnapshotEvery = 50
	s.lists["events"], errs[0] = troupe.EventSourced[List, any, List](s.node, "events", list{kind: "events"}, withSnapshots)
	s.lists["state"], errs[1] = troupe.DurableState[List, any](s.node, "state", list{kind: "state"}, listConfig("receivers"))
	s.lists["sender"], errs[2] = troupe.EventSourced[List, any, List](s.node, "sender", list{kind: "sender"}, listConfig("senders"))
	for i, to := range receivers {
		_, errs[3+i] = troupe.Outbox[any](s.node, "sender", to)
	}
	handle(s, "/add/{kind}", func(r *http.Request, entries []string) ([]int, error) {
		return each(entries, func(entry string) (int, error) {
			return actor.Ask(r.Context(), s.lists[r.PathValue("kind")].Ref("1"), Add{Key: entry, Entry: entry})
		})
	})
	handle(s, "/read/{kind}", func(r *http.Request, _ any) (List, error) {
		return actor.Ask(r.Context(), s.lists[r.PathValue("kind")].Ref("1"), Read{})
	})
	handle(s, "/pause-courier", s.pauseCourier)
	return errors.Join(errs[:]...)
}

// pauseCourier pauses or resumes the delivery of the sender's messages. A pause survives a restart.
func (s *service) pauseCourier(r *http.Request, pause bool) (any, error) {
	for _, p := range projection.Running(s.node.System()) {
		switch {
		case p.Name != "outbox-sender":
		case pause:
			return actor.Ask(r.Context(), p.Ref, projection.Pause{})
		default:
			return actor.Ask(r.Context(), p.Ref, projection.Resume{})
		}
	}
	return nil, errors.New("the courier doesn't run yet")
}

func (s *service) startSagas() error {
	limit, err := troupe.Limit(s.node, "provider", saga.LimitConfig{Total: permits, Role: "receivers"})
	if err != nil {
		return err
	}
	var cfg saga.Config[int]
	cfg.Sharding.Role = "senders"
	sagas, err := troupe.Saga(s.node, "job", []saga.Step[int]{{Name: "call", Do: s.call, Limit: limit, Timeout: time.Hour}}, cfg)
	handle(s, "/begin", func(r *http.Request, ids []string) ([]bool, error) {
		return each(ids, func(id string) (bool, error) { return true, sagas.Begin(r.Context(), id, 0) })
	})
	handle(s, "/status", func(r *http.Request, ids []string) ([]saga.Status, error) {
		return each(ids, func(id string) (saga.Status, error) {
			_, status, err := sagas.Get(r.Context(), id)
			return status, err
		})
	})
	handle(s, "/limit", func(r *http.Request, _ any) (saga.LimitStatus, error) { return limit.Status(r.Context()) })
	handle(s, "/hold-calls", func(_ *http.Request, hold bool) (Calls, error) {
		return s.changeCalls(func(c *Calls) { c.Held = hold }), nil
	})
	return err
}

func (s *service) changeCalls(change func(*Calls)) Calls {
	s.mu.Lock()
	defer s.mu.Unlock()
	change(&s.calls)
	s.calls.Most = max(s.calls.Most, s.calls.Open)
	return s.calls
}

// call is the action of the sagas. It returns as soon as calls aren't held.
func (s *service) call(ctx context.Context, _ saga.Call, _ *int) error {
	calls := s.changeCalls(func(c *Calls) { c.Open++ })
	defer s.changeCalls(func(c *Calls) { c.Open-- })
	for ; calls.Held && ctx.Err() == nil; calls = s.changeCalls(func(*Calls) {}) {
		time.Sleep(10 * time.Millisecond)
	}
	return ctx.Err()
}

// each calls f for all inputs at once.
func each[Out any](inputs []string, f func(string) (Out, error)) ([]Out, error) {
	results, errs := make([]Out, len(inputs)), make([]error, len(inputs))
	var running sync.WaitGroup
	for i, input := range inputs {
		running.Go(func() { results[i], errs[i] = f(input) })
	}
	running.Wait()
	return results, errors.Join(errs...)
}

// handle adds a route that receives and answers JSON.
func handle[In, Out any](s *service, path string, serve func(*http.Request, In) (Out, error)) {
	s.mux.HandleFunc("POST "+path, func(w http.ResponseWriter, r *http.Request) {
		var in In
		var out Out
		err := json.NewDecoder(r.Body).Decode(&in)
		if err == nil {
			out, err = serve(r, in)
		}
		if err == nil {
			err = json.NewEncoder(w).Encode(out)
		}
		if err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
		}
	})
}
