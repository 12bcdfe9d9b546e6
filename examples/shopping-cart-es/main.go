// Command shopping-cart-es is an HTTP service with event-sourced shopping carts, and a projection
// that adds their orders to a sales table.
package main

import (
	"context"
	"database/sql"
	"net/http"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/httpapi"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/postgres"
	"github.com/troupe-go/troupe/persistence/projection"
	"github.com/troupe-go/troupe/persistence/sqlite"
)

func main() { troupe.Main("shop", options(), setup) }

func options() troupe.Options {
	return troupe.Options{
		Drivers: []persistence.Driver{sqlite.Driver{}, postgres.Driver{}},
		OpenAPI: httpapi.Describe(apiConfig, new(shop).routes),
	}
}

// shop holds the components of one node.
type shop struct {
	carts    *troupe.Entities[Command]
	reader   troupe.Reader[Cart, Event]
	recorder actor.Ref[projection.Command] // the projection that updates the sales table
	db       *sql.DB
}

func setup(n *troupe.Node) error {
	troupe.MustSucceed(n.Register(messages()...))
	s := &shop{db: troupe.Must(n.DB())}
	s.carts = troupe.Must(troupe.EventSourced(n, "cart", Carts{}))
	s.reader = troupe.Must(troupe.NewReader[Cart, Event](n, s.carts))
	troupe.Must(s.db.ExecContext(n.Context(), salesTable))
	s.recorder = troupe.Must(troupe.SQLProjection(n, "sales", s.carts, record))
	return httpapi.Serve(n, apiConfig, s.routes)
}

var apiConfig = httpapi.Config{
	Title:     "Shopping carts",
	Statuses:  troupe.Statuses{errNothing: http.StatusConflict},
	RefuseNUL: true, // PostgreSQL can't store a zero byte in a text
}

func (s *shop) routes(api *httpapi.API) {
	httpapi.State(api, "GET /carts/{id}", s.reader, httpapi.ShowInitial()) // reads the journal instead of asking the entity
	httpapi.Command[Add](api, "POST /carts/{id}", s.carts)
	httpapi.Func(api, "POST /carts/{id}/order", s.order)
	httpapi.Func(api, "GET /sales/{article}", s.sold)
}

// OrderRequest names the cart to order.
type OrderRequest struct {
	Cart string `path:"id"`
}

// order orders a cart, and waits until the sales table includes the order, so that the client can
// read its own write.
func (s *shop) order(ctx context.Context, r OrderRequest) (persistence.Position, error) {
	at, err := actor.Call(ctx, s.carts.Ref(r.Cart), Order{})
	if err == nil {
		_, _ = actor.Ask(ctx, s.recorder, projection.WaitFor{At: at}) // the order is valid even if the wait fails
	}
	return at, err
}
