package main

import (
	"context"
	"database/sql"
	"errors"
	"io"
	"net/http"
	"regexp"
	"strconv"
	"time"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/examples/shop/payments"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/projection"
	"github.com/troupe-go/troupe/saga"
)

// api holds the dependencies of the HTTP handlers.
type api struct {
	stock     *troupe.Entities[StockCommand]
	customers *troupe.Entities[CustomerCommand]
	orders    *saga.Sagas[Order]
	db        *sql.DB
	sales     actor.Ref[projection.Command]
	updates   *troupe.TopicRef[Update]
	provider  payments.Provider
}

// routes returns the API. The client chooses the id of each delivery and order, so it can repeat
// every request, on any node, until it gets an answer other than 503.
func (a api) routes(n *troupe.Node) http.Handler {
	mux := http.NewServeMux()
	mux.Handle("PUT /stock/{product}/deliveries/{id}", respond(a.deliver))
	mux.Handle("GET /stock/{product}", respond(a.level))
	mux.Handle("PUT /orders/{id}", untilStop(n, respond(a.place)))
	mux.Handle("GET /orders/{id}", respond(a.order))
	mux.Handle("GET /customers/{id}", respond(a.customer))
	mux.Handle("GET /sales", respond(a.table))
	mux.Handle("GET /live", n.Stream(a.live))
	if mock, ok := a.provider.(*payments.Mock); ok {
		mux.Handle("GET /ledger", mock.Handler())
	}
	return mux
}

var (
	errDelivery = errors.New("a delivery needs pieces (1 to 1000000) and price (cents, 1 to 1000000); " +
		"ids have 1 to 64 letters, digits, - and _")
	errOrder  = errors.New("an order needs customer, product and pieces (1 to 1000000); ids have 1 to 64 letters, digits, - and _")
	errReused = errors.New("another order has this id")
)

var statuses = troupe.Statuses{
	errDelivery:          http.StatusBadRequest,
	errOrder:             http.StatusBadRequest,
	payments.ErrDeclined: http.StatusPaymentRequired,
	errSoldOut:           http.StatusConflict,
	errReused:            http.StatusUnprocessableEntity,
}

// respond answers with the result of handle as JSON, or with the status of its error.
func respond[T any](handle func(*http.Request) (T, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		r.Body = http.MaxBytesReader(w, r.Body, 4<<10)
		value, err := handle(r)
		statuses.Respond(w, r, value, err)
	}
}

// stopCheckEvery is the interval at which a waiting request checks whether the node is stopping. It
// is shorter than troupe.HTTPSettings.Grace, so the request is answered while the node still waits
// for it.
const stopCheckEvery = 8 * time.Second

// untilStop wraps a handler that may wait for a long time, and cancels its context if the node is
// stopping. The first check happens after stopCheckEvery, so a stopping node still completes quick
// orders, and answers only slow ones with 503.
func untilStop(n *troupe.Node, handler http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		ctx, cancel := context.WithCancelCause(r.Context())
		defer cancel(nil)
		var check func()
		check = func() {
			if n.Context().Err() != nil {
				cancel(actor.ErrStopped)
			} else if ctx.Err() == nil {
				n.System().Clock().AfterFunc(stopCheckEvery, check)
			}
		}
		defer n.System().Clock().AfterFunc(stopCheckEvery, check).Stop()
		handler(w, r.WithContext(ctx))
	}
}

func (a api) deliver(r *http.Request) (Level, error) {
	product, d := r.PathValue("product"), Deliver{Key: r.PathValue("id"), Pieces: number(r, "pieces"), Price: number(r, "price")}
	if !validID(product) || !validID(d.Key) || d.Pieces == 0 || d.Price == 0 {
		return Level{}, errDelivery
	}
	return actor.Call(r.Context(), a.stock.Ref(product), d)
}

func (a api) level(r *http.Request) (Level, error) {
	return actor.Call(r.Context(), a.stock.Ref(r.PathValue("product")), GetLevel{})
}

// Receipt is an order with the status of its saga.
type Receipt struct {
	Order
	Status saga.Status `json:"status"`
}

// place runs a checkout and waits for its result. The checkout continues if the client disconnects.
func (a api) place(r *http.Request) (Receipt, error) {
	id, want := r.PathValue("id"), Order{Customer: r.FormValue("customer"), Product: r.FormValue("product"), Pieces: number(r, "pieces")}
	if !validID(id) || !validID(want.Customer) || !validID(want.Product) || want.Pieces == 0 {
		return Receipt{}, errOrder
	}
	got, err := a.orders.Run(r.Context(), id, want)
	// If the id already exists, Run returns the earlier order. A retry must match that order.
	if got != (Order{}) && (got.Customer != want.Customer || got.Product != want.Product || got.Pieces != want.Pieces) {
		return Receipt{}, errReused
	}
	return Receipt{got, saga.Completed}, err
}

func (a api) order(r *http.Request) (Receipt, error) {
	if !validID(r.PathValue("id")) {
		return Receipt{}, saga.ErrNotFound
	}
	order, status, err := a.orders.Get(r.Context(), r.PathValue("id"))
	return Receipt{order, status}, err
}

func (a api) customer(r *http.Request) (Summary, error) {
	return actor.Call(r.Context(), a.customers.Ref(r.PathValue("id")), GetSummary{})
}

// table returns the sales table. With the query parameter fresh, it first waits until the
// projection has processed all events stored so far.
func (a api) table(r *http.Request) ([]Sales, error) {
	if r.URL.Query().Has("fresh") {
		if _, err := actor.Ask(r.Context(), a.sales, projection.CatchUp{}); err != nil {
			return nil, err
		}
	}
	sales, err := bestsellers(r.Context(), a.db, 1000)
	if errors.Is(err, io.ErrUnexpectedEOF) { // the database has closed the connection; elsewhere this error can mean truncated input
		err = errors.Join(persistence.ErrUnavailable, err)
	}
	return sales, err
}

var validID = regexp.MustCompile(`^[\w-]{1,64}$`).MatchString

// number parses the named form field as an integer from 1 to a million. It returns 0 for any other
// value.
func number(r *http.Request, field string) int64 {
	n, err := strconv.ParseInt(r.FormValue(field), 10, 64)
	if err != nil || n < 1 || n > 1_000_000 {
		return 0
	}
	return n
}
