// Command records is the service with which tests hand the record of fields and the tags of deletions over
// between the newest release and the working tree. They build it with both, so it may use only the API of the
// release. The flag -edition selects one of several releases of the program itself.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/postgres"
	"github.com/troupe-go/troupe/persistence/projection"
	"github.com/troupe-go/troupe/persistence/sqlite"
)

const (
	cartType = "cart"
	// Only the nodes with reportsRole declare the projections, so the hosts know them only from the journal.
	hostRole, reportsRole = "host", "reports"
	// heldTag is selected by a projection that deletions wait for, and waivedTag by one with MayMissDeleted.
	heldTag, waivedTag = "ordered", "advertised"
)

// Status is a node's view of the service.
type Status struct {
	Up       int    // number of members that are up
	NotReady string // empty if the node is ready
	// Erased lists the deletions that this process has projected, each as a tag, a space and a cart's id.
	Erased []string
}

// service holds what the routes of a node need.
type service struct {
	node  *troupe.Node
	carts *troupe.Entities[Change]
	// read returns a cart without starting its entity.
	read func(ctx context.Context, id string) (View, error)
	held actor.Ref[projection.Command]

	mu     sync.Mutex
	erased []string
}

func main() {
	var edition string
	var settings troupe.Settings
	settings.Sharding.Shards, settings.Sharding.RebalanceEvery = 8, time.Second
	troupe.Main("carts", troupe.Options{
		Drivers: []persistence.Driver{sqlite.Driver{}, postgres.Driver{}}, Settings: &settings,
		Flags: func(flags *flag.FlagSet) {
			flags.StringVar(&edition, "edition", plain, "`name` of the program's release")
		},
	}, func(n *troupe.Node) error {
		start, ok := editions[edition]
		if !ok {
			return fmt.Errorf("there is no edition %q", edition)
		}
		s := &service{node: n}
		err := start(s)
		fmt.Println("carts declared:", err) // tests wait for this line
		if err != nil {
			return err
		}
		return errors.Join(s.project(), n.Serve(s.routes()))
	})
}

// project declares a projection for each tag, if the node has their role.
func (s *service) project() error {
	if !s.node.HasRole(reportsRole) {
		return nil
	}
	for _, tag := range []string{heldTag, waivedTag} {
		cfg := troupe.ProjectionConfig{Role: reportsRole, MayMissDeleted: tag == waivedTag}
		cfg.Projection.Filter.Tag = tag
		ref, err := troupe.Projection(s.node, tag, s.carts, func(_ context.Context, events []projection.Event) error {
			s.mu.Lock()
			defer s.mu.Unlock()
			for _, e := range events {
				if _, ok := e.Value.(persistence.Deleted); ok {
					s.erased = append(s.erased, tag+" "+e.EntityID())
				}
			}
			return nil
		}, cfg)
		if err != nil {
			return err
		}
		if tag == heldTag {
			s.held = ref
		}
	}
	return nil
}

func (s *service) routes() http.Handler {
	mux := http.NewServeMux()
	handle(mux, "/status", func(*http.Request, any) (any, error) { return s.status(), nil })
	handle(mux, "/read/{id}", func(r *http.Request, _ any) (any, error) { return s.read(r.Context(), r.PathValue("id")) })
	// The answer is the error of the change, or an empty string.
	handle(mux, "/change/{id}", func(r *http.Request, c Change) (any, error) {
		if _, err := actor.Ask(r.Context(), s.carts.Ref(r.PathValue("id")), c); err != nil {
			return err.Error(), nil
		}
		return "", nil
	})
	handle(mux, "/has-first-state/{id}", func(r *http.Request, _ any) (any, error) {
		for _, err := range s.node.Backend().Store.Replay(r.Context(), cartType+"/"+r.PathValue("id"), 1, 1) {
			return true, err
		}
		return false, nil
	})
	handle(mux, "/pause", func(r *http.Request, _ any) (any, error) {
		_, err := actor.Ask(r.Context(), s.held, projection.Pause{})
		return nil, err
	})
	handle(mux, "/resume", func(r *http.Request, _ any) (any, error) {
		_, err := actor.Ask(r.Context(), s.held, projection.Resume{})
		return nil, err
	})
	return mux
}

func (s *service) status() (status Status) {
	for _, m := range s.node.Cluster().Members() {
		if m.Status.IsUp() {
			status.Up++
		}
	}
	if err := s.node.Ready(); err != nil {
		status.NotReady = err.Error()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	status.Erased = slices.Clone(s.erased)
	return status
}

// handle adds a route that receives and answers JSON.
func handle[In any](mux *http.ServeMux, path string, serve func(*http.Request, In) (any, error)) {
	mux.HandleFunc("POST "+path, func(w http.ResponseWriter, r *http.Request) {
		var in In
		var out any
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
