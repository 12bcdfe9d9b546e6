// Command credentials is the service with which a test updates clusters that have a secret, TLS or
// neither. The test builds this file with the newest release and with the working tree, so it may
// use only the API of the release.
package main

import (
	"encoding/json"
	"net/http"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
)

// version is set by the linker.
var version = "0.0.1"

// Call is a request to send Text to the node at the address To.
type Call struct{ To, Text string }

func main() { troupe.Main("credentials", troupe.Options{}, setup) }

func setup(n *troupe.Node) error {
	_, err := n.System().Spawn("echo", func() actor.Actor {
		return actor.Func(func(ctx *actor.Context) {
			if text, ok := ctx.Message().(string); ok {
				ctx.Reply(version + " " + text)
			}
		})
	})
	if err != nil {
		return err
	}
	mux := http.NewServeMux()
	mux.HandleFunc("POST /up", func(w http.ResponseWriter, _ *http.Request) {
		var up []string
		for _, m := range n.Cluster().State().Members() {
			if m.Status == membership.Up {
				up = append(up, m.Node.Addr)
			}
		}
		answer(w, up, n.Ready())
	})
	mux.HandleFunc("POST /call", func(w http.ResponseWriter, r *http.Request) {
		var call Call
		if err := json.NewDecoder(r.Body).Decode(&call); err != nil {
			answer(w, nil, err)
			return
		}
		echo, err := actor.AskAs[string](r.Context(), n.System().RefAt(call.To, "/user/echo"), any(call.Text))
		answer(w, echo, err)
	})
	return n.Serve(mux)
}

func answer(w http.ResponseWriter, result any, err error) {
	if err == nil {
		err = json.NewEncoder(w).Encode(result)
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
	}
}
