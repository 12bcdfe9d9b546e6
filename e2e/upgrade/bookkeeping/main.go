// Command bookkeeping is the service with which a test hands the ids of commands, the notes of snapshots and
// unfinished deletions over between the newest release and the working tree. The test builds this file with
// both, so it may use only the API of the release. The state that gains a field is in version.go, which
// the test replaces by testdata/version.go for the release.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/postgres"
	"github.com/troupe-go/troupe/persistence/projection"
	"github.com/troupe-go/troupe/persistence/reminder"
)

// The entity types. Each entity is a list of numbers.
const (
	growing   = "growing"   // has snapshots, and a state to which the working tree's program adds a field
	compacted = "compacted" // deletes its events, so it can recover only from its snapshots
	durable   = "durable"   // is a durable state
	watched   = "watched"   // has a projection, which delays its erasures while it is paused
)

const snapshotEvery = 6

type (
	// Change is a command with an id. It is answered with the length of the list after the change.
	Change struct {
		actor.Returns[int]
		Key    string
		Entry  int
		Tags   []string
		Remind bool // also sets a repeating reminder
		Delete bool // deletes the list instead of adding Entry
	}
	// Read asks for a list.
	Read struct{ actor.Returns[View] }
	// List is the state of an entity. It is also the event, which then holds what is added.
	List struct {
		Entries []int
		Ticks   int // number of the reminder's deliveries
	}
	// View is the answer to Read.
	View struct {
		List  List
		Count int // the field that the working tree's program adds
	}
	// Answer is the result of a Change. Refusal is one of the constants below, or empty.
	Answer struct {
		Length  int
		Refusal string
	}
)

const (
	repeated = "repeated"
	reused   = "reused"
)

// CommandID implements [persistence.Identified].
func (c Change) CommandID() persistence.CommandID { return persistence.CommandID{Key: c.Key} }

func (l List) plus(added List) List {
	return List{slices.Concat(l.Entries, added.Entries), l.Ticks + added.Ticks}
}

func (l List) view() View { return View{List: l} }

type state[S any] interface {
	plus(added List) S
	view() View
}

type eventSourced[S state[S]] struct{ persistence.Effects[S, List] }

func (b eventSourced[S]) Decide(s S, command any) persistence.Effect[S, List] {
	switch c := command.(type) {
	case Change:
		if c.Delete {
			return persistence.Reply(b.Delete(), c, 0)
		}
		effect := b.Persist(List{Entries: []int{c.Entry}}).Tag(c.Tags...)
		if c.Remind {
			effect = effect.Remind(persistence.Reminder{Name: "tick", Every: time.Second})
		}
		return persistence.Reply(effect, c, len(s.view().List.Entries)+1)
	case reminder.Delivery:
		return persistence.Reply(b.Persist(List{Ticks: 1}), c, reminder.Done{})
	}
	return persistence.Reply(b.None(), Read{}, s.view())
}

func (eventSourced[S]) Evolve(s S, added List) S { return s.plus(added) }

type durableState struct{ persistence.StateEffects[List] }

func (b durableState) Decide(l List, command any) persistence.Effect[List, List] {
	if c, ok := command.(Change); ok {
		return persistence.Reply(b.Persist(l.plus(List{Entries: []int{c.Entry}})), c, len(l.Entries)+1)
	}
	return persistence.Reply(b.None(), Read{}, l.view())
}

func main() {
	var settings troupe.Settings
	settings.Sharding.Shards, settings.Sharding.RebalanceEvery = 4, time.Second
	troupe.Main("bookkeeping", troupe.Options{Drivers: []persistence.Driver{postgres.Driver{}}, Settings: &settings}, setup)
}

func config[S any](snapshotEvery int, deleteEvents bool) (cfg troupe.EntityConfig[S, any]) {
	cfg.Persistence.SnapshotEvery, cfg.Persistence.DeleteEvents = snapshotEvery, deleteEvents
	return cfg
}

func setup(n *troupe.Node) error {
	var errs [7]error
	errs[0] = n.Register(troupe.Named[Change]("lists.Change.v1"), troupe.Named[Read]("lists.Read.v1"), troupe.Named[View]("lists.View.v1"),
		troupe.Named[List]("lists.List.v1"), troupe.Named[Growing]("lists.Growing.v1"))
	_, errs[1] = troupe.Reminders[any](n, growing, nil)
	_, errs[2] = troupe.Reminders[any](n, compacted, nil)
	lists := map[string]*troupe.Entities[any]{}
	lists[growing], errs[3] = troupe.EventSourced[Growing, any, List](n, growing, eventSourced[Growing]{}, config[Growing](snapshotEvery, false))
	lists[compacted], errs[4] = troupe.EventSourced[List, any, List](n, compacted, eventSourced[List]{}, config[List](snapshotEvery, true))
	lists[durable], errs[5] = troupe.DurableState[List, any](n, durable, durableState{}, config[List](0, false))
	lists[watched], errs[6] = troupe.EventSourced[List, any, List](n, watched, eventSourced[List]{}, config[List](0, false))
	if err := errors.Join(errs[:]...); err != nil {
		return err
	}
	watcher, err := troupe.Projection(n, "watcher", lists[watched], func(context.Context, []projection.Event) error { return nil })
	if err != nil {
		return err
	}

	mux := http.NewServeMux()
	list := func(r *http.Request) actor.Ref[any] { return lists[r.PathValue("type")].Ref(r.PathValue("id")) }
	handle(mux, "/change/{type}/{id}", func(r *http.Request, c Change) (Answer, error) { return change(r.Context(), list(r), c) })
	handle(mux, "/read/{type}/{id}", func(r *http.Request, c Read) (View, error) { return actor.Ask(r.Context(), list(r), c) })
	handle(mux, "/pause", func(r *http.Request, _ any) (any, error) {
		_, err := actor.Ask(r.Context(), watcher, projection.Pause{})
		return nil, err
	})
	handle(mux, "/members", func(*http.Request, any) (int, error) {
		members := n.Cluster().Members()
		for _, m := range members {
			if m.Status != membership.Up {
				return 0, errors.New("a member isn't up")
			}
		}
		return len(members), n.Ready()
	})
	return n.Serve(mux)
}

func change(ctx context.Context, list actor.Ref[any], c Change) (Answer, error) {
	length, err := actor.Ask(persistence.WithRequest(ctx, c.CommandID(), []byte(strconv.Itoa(c.Entry))), list, c)
	switch {
	case errors.Is(err, persistence.ErrKeyReused):
		return Answer{Refusal: reused}, nil
	case errors.Is(err, persistence.ErrRepeated):
		return Answer{Refusal: repeated}, nil
	}
	return Answer{Length: length}, err
}

// handle adds a route that receives and answers JSON.
func handle[In, Out any](mux *http.ServeMux, path string, serve func(*http.Request, In) (Out, error)) {
	mux.HandleFunc("POST "+path, func(w http.ResponseWriter, r *http.Request) {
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
