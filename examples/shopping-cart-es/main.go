// Command shopping-cart-es is an HTTP service with event-sourced shopping carts, and a projection
// that adds their orders to a sales table.
package main

import (
	"context"
	"database/sql"
	"fmt"
	"net/http"
	"strconv"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/postgres"
	"github.com/troupe-go/troupe/persistence/projection"
	"github.com/troupe-go/troupe/persistence/sqlite"
)

func main() { troupe.Main("shop", options(), setup) }

// options returns the options for a single node on a free port. It disables the check of the
// store's owner, because the default owner is derived from the first seed's address, which would
// change in every run.
func options() troupe.Options {
	var s troupe.Settings
	s.Cluster.Listen, s.Management.Listen, s.Store.Owner = "127.0.0.1:0", troupe.None, troupe.None
	return troupe.Options{Settings: &s, Drivers: []persistence.Driver{sqlite.Driver{}, postgres.Driver{}}}
}

func setup(n *troupe.Node) error {
	if err := n.Register(messages()...); err != nil {
		return err
	}
	carts, err := troupe.EventSourced(n, "cart", Carts{})
	if err != nil {
		return err
	}
	reader, err := troupe.NewReader[Cart, Event](n, carts)
	if err != nil {
		return err
	}
	sales, err := n.DB()
	if err != nil {
		return err
	}
	if _, err := sales.Exec(salesTable); err != nil {
		return err
	}
	recorder, err := troupe.SQLProjection(n, "sales", carts, record)
	if err != nil {
		return err
	}
	if err := n.Serve(routes(carts, reader, recorder, sales)); err != nil {
		return err
	}
	return n.OnUp(func(context.Context) error {
		fmt.Println("the shop is open at http://" + n.HTTPAddr())
		return nil
	})
}

func routes(carts *troupe.Entities[Command], reader troupe.Reader[Cart, Event], recorder actor.Ref[projection.Command], sales *sql.DB) http.Handler {
	statuses := troupe.Statuses{errNothing: http.StatusConflict}
	mux := http.NewServeMux()
	mux.HandleFunc("GET /carts/{id}", func(w http.ResponseWriter, r *http.Request) {
		// Reads the journal without starting the entity.
		cart, err := reader.Get(r.Context(), r.PathValue("id"))
		statuses.Respond(w, r, cart.Value, err)
	})
	mux.HandleFunc("POST /carts/{id}", func(w http.ResponseWriter, r *http.Request) {
		pieces, _ := strconv.Atoi(r.FormValue("pieces")) // invalid input yields 0, which the cart refuses
		cart, err := actor.Call(r.Context(), carts.Ref(r.PathValue("id")), Add{Article: r.FormValue("article"), Pieces: pieces})
		statuses.Respond(w, r, cart, err)
	})
	mux.HandleFunc("POST /carts/{id}/order", func(w http.ResponseWriter, r *http.Request) {
		at, err := actor.Call(r.Context(), carts.Ref(r.PathValue("id")), Order{})
		// Wait until the sales table includes the order, which is valid even if the wait fails.
		if err == nil {
			_, _ = actor.Ask(r.Context(), recorder, projection.WaitFor{At: at})
		}
		statuses.Respond(w, r, at, err)
	})
	mux.HandleFunc("GET /sales/{article}", func(w http.ResponseWriter, r *http.Request) {
		pieces, err := sold(r.Context(), sales, r.PathValue("article"))
		statuses.Respond(w, r, pieces, err)
	})
	return mux
}
