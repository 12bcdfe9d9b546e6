// Command limits is the service with which a test hands limits and parallel branches over between the
// newest release and the working tree. The test builds it with both, so it may use only the API of the release.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/sqlite"
	"github.com/troupe-go/troupe/saga"
)

// Order is the state of all sagas.
type Order struct{ Results []string }

const paid = saga.Signal[bool]("paid")

// service runs the saga types "linear" and "branching", which have the step "ask", "limited",
// which has the step "call", and "journey", a branching saga that waits for a signal between two steps.
type service struct {
	blocked string // comma-separated keys of the calls that never return
	mux     *http.ServeMux
}

func main() {
	s := service{mux: http.NewServeMux()}
	troupe.Main("limits", troupe.Options{
		Drivers: []persistence.Driver{sqlite.Driver{}},
		Flags: func(flags *flag.FlagSet) {
			flags.StringVar(&s.blocked, "block", "", "`keys` of the calls that never return")
		},
	}, s.setup)
}

// call prints the idempotency key of an action, a branch or a compensation.
func (s *service) call(ctx context.Context, call saga.Call, _ *Order) error {
	fmt.Println("call", call.Key)
	if slices.Contains(strings.Split(s.blocked, ","), call.Key) {
		<-ctx.Done()
	}
	return ctx.Err()
}

func (s *service) setup(n *troupe.Node) error {
	limited := saga.Step[Order]{Name: "call", Do: s.call, Compensate: s.call, Timeout: time.Hour}
	linear := s.ask()
	linear.Timeout = time.Hour
	branching := linear
	branching.Choose = func(Order) string { return saga.End }
	book, confirm := limited, limited
	book.Name, confirm.Name, confirm.Choose = "book", "confirm", branching.Choose
	payment := saga.Await(paid, time.Hour, func(*Order, bool) error { return nil })
	return errors.Join(s.start(n, "journey", book, payment, confirm), s.limit(n, &limited),
		s.start(n, "limited", limited), s.start(n, "linear", linear), s.start(n, "branching", branching), n.Serve(s.mux))
}

func (s *service) start(n *troupe.Node, name string, steps ...saga.Step[Order]) error {
	sagas, err := troupe.Saga(n, name, steps)
	s.handle("/pay/"+name+"/{id}", func(r *http.Request) (any, error) {
		return nil, saga.Send(r.Context(), sagas, r.PathValue("id"), paid, true)
	})
	s.handle("/begin/"+name+"/{id}", func(r *http.Request) (any, error) { return nil, sagas.Begin(r.Context(), r.PathValue("id"), Order{}) })
	s.handle("/cancel/"+name+"/{id}", func(r *http.Request) (any, error) { return nil, sagas.Cancel(r.Context(), r.PathValue("id"), "test") })
	s.handle("/inspect/"+name+"/{id}", func(r *http.Request) (any, error) { return sagas.Inspect(r.Context(), r.PathValue("id")) })
	return err
}

func (s *service) handle(path string, serve func(*http.Request) (any, error)) {
	s.mux.HandleFunc("POST "+path, func(w http.ResponseWriter, r *http.Request) {
		result, err := serve(r)
		if err == nil {
			err = json.NewEncoder(w).Encode(result)
		}
		if err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
		}
	})
}
