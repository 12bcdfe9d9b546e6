package fencing_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/fencing"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/sharding"
)

// Show is a request to show a text on a display.
type Show struct {
	actor.Returns[bool]
	Text string
}

// Display is an entity. It drives a display outside of the cluster.
type Display struct {
	url    string
	client *http.Client
}

func (d *Display) Receive(ctx *actor.Context, m Show) {
	if err := d.put(m.Text); err != nil {
		ctx.Reply(actor.Failure{Err: err})
		return
	}
	actor.Reply(ctx, m, true)
}

func (d *Display) put(text string) error {
	resp, err := d.client.Post(d.url, "text/plain", strings.NewReader(text))
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	return fencing.CheckResponse(resp)
}

// An entity sends its epoch with each write to a service outside the cluster. The service refuses
// writes from an instance of the entity that has been replaced.
func Example() {
	// Start the external service, which needs no cluster.
	var guard fencing.Memory
	displays := http.NewServeMux()
	displays.Handle("POST /display/{id}", guard.Handler(
		func(r *http.Request) string { return r.PathValue("id") },
		http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			text, _ := io.ReadAll(r.Body)
			fmt.Printf("%s shows %q\n", r.PathValue("id"), text)
		})))
	server := httptest.NewServer(displays)
	defer server.Close()

	// Start the cluster.
	quiet := zerolog.Nop()
	sys, err := actor.NewSystem("station", actor.Config{Logger: &quiet})
	if err != nil {
		fmt.Println(err)
		return
	}
	if err := codec.Register[Show](sys.Registry(), "station.Show.v1"); err != nil {
		fmt.Println(err)
		return
	}
	ctx := context.Background()
	cl, err := cluster.Start(ctx, sys, cluster.Config{Listen: "127.0.0.1:0"}) // a cluster of one
	if err != nil {
		fmt.Println(err)
		return
	}
	defer cl.Leave(ctx)
	entities, err := sharding.Start(cl, sharding.Config[Show]{
		Name: "display",
		New: func(e *sharding.Entity) actor.Receiver[Show] {
			return &Display{
				url:    server.URL + "/display/" + e.ID(),
				client: &http.Client{Transport: fencing.Transport{Epoch: e.Epoch()}, Timeout: 5 * time.Second},
			}
		},
	})
	if err != nil {
		fmt.Println(err)
		return
	}
	fmt.Println(actor.Ask(ctx, entities.Ref("hall"), Show{Text: "9:15 Zurich"}))

	// Simulate a stale instance from an earlier cluster. Its write is refused.
	old := &Display{url: server.URL + "/display/hall", client: &http.Client{Transport: fencing.Transport{Epoch: actor.Epoch{Cluster: 1}}}}
	fmt.Println(errors.Is(old.put("8:15 Zurich"), persistence.ErrFenced), guard.Refusals())
	// Output:
	// hall shows "9:15 Zurich"
	// true <nil>
	// true 1
}
