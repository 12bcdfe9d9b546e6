package bank_test

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"time"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/e2e/internal/account"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/postgres"
)

// pairUp begins the line in which a node prints the stamp of its cluster.
const pairUp = "up in cluster"

// runPairNode runs a node of the two-node drill with the given command line, and exits. Its
// singleton appends to the file pulses.
func runPairNode(pulses string, args []string) {
	options := troupe.Options{Args: args, Drivers: []persistence.Driver{postgres.Driver{}}}
	troupe.Main("bank", options, func(n *troupe.Node) error {
		n.Cluster().OnMemberUp(func() { fmt.Println(pairUp, n.Cluster().State().Created) })
		if err := n.Register(account.Register); err != nil {
			return err
		}
		file, err := os.OpenFile(pulses, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
		if err != nil {
			return err
		}
		if _, err := troupe.Singleton(n, "pulse", func() actor.Receiver[account.Note] { return pulse{file} }); err != nil {
			return err
		}
		accounts, err := troupe.EventSourced(n, "account", account.Account{KeepKeys: true})
		if err != nil {
			return err
		}
		return n.Serve(pairRoutes(n, accounts))
	})
}

func pairRoutes(n *troupe.Node, accounts *troupe.Entities[account.Command]) http.Handler {
	mux := http.NewServeMux()
	route := func(pattern string, handle func(context.Context, *http.Request) (any, error)) {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
			ctx, cancel := context.WithTimeout(r.Context(), time.Second)
			defer cancel()
			reply, err := handle(ctx, r)
			if err != nil {
				http.Error(w, err.Error(), http.StatusServiceUnavailable)
				return
			}
			_ = json.NewEncoder(w).Encode(reply) // the client notices a broken connection
		})
	}
	route("POST /accounts/{id}/{key}", func(ctx context.Context, r *http.Request) (any, error) {
		return actor.Ask(ctx, accounts.Ref(r.PathValue("id")), account.Write{Key: r.PathValue("key")})
	})
	route("GET /accounts/{id}", func(ctx context.Context, r *http.Request) (any, error) {
		return actor.Ask(ctx, accounts.Ref(r.PathValue("id")), account.Read{})
	})
	route("GET /up", func(context.Context, *http.Request) (any, error) {
		up := 0
		for _, m := range n.Cluster().Members() {
			if m.Status == membership.Up {
				up++
			}
		}
		return up, nil
	})
	return mux
}

// pulse is a singleton that keeps appending the id of its instance to a file that all nodes share.
// If two instances run at once, their ids alternate in that file.
type pulse struct{ file *os.File }

func (pulse) PreStart(ctx *actor.Context) error {
	ctx.Every(50*time.Millisecond, account.Note{Key: fmt.Sprintf("%d-%.6s", os.Getpid(), rand.Text())})
	return nil
}

func (p pulse) Receive(ctx *actor.Context, instance account.Note) {
	if _, err := fmt.Fprintln(p.file, instance.Key); err != nil {
		ctx.Fail(err)
	}
}
