package httpapi_test

import (
	"context"
	"fmt"
	"log"
	"net/http"
	"net/http/httptest"
	"strings"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/httpapi"
)

type Add struct {
	actor.MessageOf[Add]
	actor.Returns[int]
	Amount int `json:"amount" required:"true" minimum:"1"`
}

type Counter struct{ sum int }

func (c *Counter) Receive(ctx *actor.Context, add Add) {
	c.sum += add.Amount
	actor.Reply(ctx, add, c.sum)
}

// This service has a typed route beside an ordinary handler, and middleware around both.
func Example() {
	setup := func(n *troupe.Node) error {
		troupe.MustSucceed(n.Register(troupe.Named[Add]("counter.Add.v1")))
		counters := troupe.Must(troupe.Sharded(n, "counter", func(*troupe.Entity) actor.Receiver[Add] { return &Counter{} }))
		mux := http.NewServeMux()
		mux.Handle("GET /{$}", http.RedirectHandler("/openapi.json", http.StatusFound))
		troupe.MustSucceed(httpapi.Mount(n, mux, httpapi.Config{}, func(api *httpapi.API) {
			httpapi.Command[Add](api, "POST /counters/{id}", counters)
		}))
		return n.Serve(http.MaxBytesHandler(mux, 1<<20))
	}
	ctx, args := context.Background(), strings.Fields("-listen 127.0.0.1:0 -http none -management none -log error")
	node, err := troupe.Start(ctx, "counter", troupe.Options{Args: args}, setup)
	if err != nil {
		log.Fatal(err)
	}
	defer node.Stop(ctx)

	for _, body := range []string{`{"amount":2}`, `{"amount":0}`} {
		w := httptest.NewRecorder()
		node.Handler().ServeHTTP(w, httptest.NewRequest("POST", "/counters/visits", strings.NewReader(body)))
		fmt.Print(w.Body)
	}
	// Output:
	// 2
	// {"title":"Unprocessable Entity","status":422,"detail":"body.amount: expected number >= 1","code":"troupe.Invalid","errors":[{"location":"body.amount","message":"expected number >= 1"}],"outcome":"not-done","retryable":false}
}
