package httpapi_test

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/httpapi"
)

type purchase struct {
	actor.MessageOf[purchase]
	actor.Returns[int]
	Buyer string `json:"buyer" maxLength:"50"`
	Note  string `json:"note"`
	Cents int    `json:"cents" required:"true" minimum:"1"`
	Items []struct {
		Name  string `json:"name"`
		Count int    `json:"count" minimum:"1"`
	} `json:"items"`
}

// till does no work and stores nothing, so that the cost of a route is as visible as possible.
type till struct{}

func (till) Receive(ctx *actor.Context, p purchase) { actor.Reply(ctx, p, p.Cents) }

func setupTills(n *troupe.Node) error {
	troupe.MustSucceed(n.Register(troupe.Named[purchase]("test.Purchase.v1")))
	tills := troupe.Must(troupe.Sharded(n, "till", func(*troupe.Entity) actor.Receiver[purchase] { return till{} }))
	mux := http.NewServeMux()
	mux.HandleFunc("POST /plain/{id}", func(w http.ResponseWriter, r *http.Request) {
		var p purchase
		if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, 1<<16)).Decode(&p); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		cents, err := actor.Call(r.Context(), tills.Ref(r.PathValue("id")), p)
		troupe.Statuses{}.Respond(w, r, cents, err)
	})
	troupe.MustSucceed(httpapi.Mount(n, mux, httpapi.Config{}, func(api *httpapi.API) {
		httpapi.Command[purchase](api, "POST /typed/{id}", tills)
	}))
	return n.Serve(mux)
}

// BenchmarkThroughput reports the throughput of a typed route as a multiple of that of a
// hand-written handler, which validates nothing.
func BenchmarkThroughput(b *testing.B) {
	args := strings.Fields("-listen 127.0.0.1:0 -http 127.0.0.1:0 -management none -log error")
	node, err := troupe.Start(b.Context(), "tills", troupe.Options{Args: args}, setupTills)
	require.NoError(b, err)
	defer node.Stop(context.Background())
	const item = `{"name":"table lamp","count":2}`
	for _, c := range []struct{ name, body string }{
		{"small", `{"buyer":"ada","note":"a present for Bert","cents":1250}`},
		{"20items", `{"buyer":"ada","cents":1250,"items":[` + strings.Repeat(item+",", 19) + item + `]}`},
	} {
		b.Run(c.name+"/tcp", func(b *testing.B) { compare(b, func() sender { return overTCP(b, node.HTTPAddr(), c.body) }) })
		b.Run(c.name+"/direct", func(b *testing.B) { compare(b, func() sender { return direct(node.Handler(), c.body) }) })
	}
}

// sender posts one request, and returns the status, or 0 if the connection has failed.
type sender func(path string) int

// compare alternates between the two routes in short rounds, so that changes in the machine's speed
// affect both alike.
func compare(b *testing.B, newSender func() sender) {
	const clients, requests = 16, 100
	var senders [clients]sender
	for i := range senders {
		senders[i] = newSender()
	}
	round := func(route string) time.Duration {
		began := time.Now()
		var running sync.WaitGroup
		for i, send := range senders {
			path := fmt.Sprint(route, i)
			running.Go(func() {
				for range requests {
					if status := send(path); status != http.StatusOK {
						assert.Fail(b, "a request has failed", "status %d", status)
						return
					}
				}
			})
		}
		running.Wait()
		return time.Since(began)
	}
	round("/plain/") // starts the entities
	var plain, typed time.Duration
	for b.Loop() {
		plain += round("/plain/")
		typed += round("/typed/")
	}
	b.ReportMetric(float64(b.N*clients*requests)/typed.Seconds(), "typed-requests/s")
	b.ReportMetric(plain.Seconds()/typed.Seconds(), "typed/plain")
}

// overTCP avoids http.Client, whose own cost would make the two routes look more alike.
func overTCP(b *testing.B, address, body string) sender {
	conn, err := net.Dial("tcp", address)
	require.NoError(b, err)
	b.Cleanup(func() { conn.Close() })
	responses := bufio.NewReader(conn)
	return func(path string) int {
		fmt.Fprintf(conn, "POST %s HTTP/1.1\r\nHost: tills\r\nContent-Type: application/json\r\nContent-Length: %d\r\n\r\n%s", path, len(body), body)
		response, err := http.ReadResponse(responses, nil)
		if err != nil {
			return 0
		}
		_, _ = io.Copy(io.Discard, response.Body) // a failure shows in the next request
		return response.StatusCode
	}
}

func direct(handler http.Handler, body string) sender {
	return func(path string) int {
		r, _ := http.NewRequest("POST", path, strings.NewReader(body)) // the arguments are valid
		w := httptest.NewRecorder()
		handler.ServeHTTP(w, r)
		return w.Code
	}
}
