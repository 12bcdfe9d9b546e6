// Command killrweather stores the readings of weather stations, and serves daily summaries over
// HTTP. With -fog, it instead simulates stations that send readings to the service.
package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"log"
	"net/http"
	"time"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/examples/internal/node"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/postgres"
	"github.com/troupe-go/troupe/persistence/sqlite"
)

func main() {
	flags := node.Flags{Cluster: "weather", Listen: "127.0.0.1:0", Quiet: true}
	flags.Define(flag.CommandLine)
	address := flag.String("http", "127.0.0.1:8080", "address for HTTP")
	data := flag.String("data", "weather.db",
		"file for the readings, the same for all nodes, or the URL of a PostgreSQL database: postgres://…")
	service := flag.String("fog", "", "simulate stations that send to the service at this URL, instead of being a node")
	stations := flag.Int("stations", 3, "with -fog: how many stations")
	every := flag.Duration("every", 100*time.Millisecond, "with -fog: how long an hour takes")
	flag.Parse()
	if *service != "" {
		if err := fog(*service, *stations, *every); err != nil {
			log.Fatal(err)
		}
		return
	}
	runner, err := flags.Runner()
	if err != nil {
		log.Fatal(err)
	}
	s := troupe.Settings{HTTP: troupe.HTTPSettings{Listen: *address}}
	s.System, s.Cluster, s.Management.Listen = runner.System, runner.Cluster, troupe.None
	// Disable the check of the store's owner. The default owner is derived from the first seed's
	// address, which changes between runs if nodes listen on free ports.
	s.Store = troupe.StoreSettings{URL: *data, Owner: troupe.None}
	drivers := []persistence.Driver{sqlite.Driver{}, postgres.Driver{}}
	troupe.Main(runner.Name, troupe.Options{Settings: &s, Loaded: true, Drivers: drivers}, setup)
}

// setup starts the sharded station entities, and an HTTP API that reaches the stations on all
// nodes.
func setup(n *troupe.Node) error {
	if err := n.Register(messages()...); err != nil {
		return err
	}
	var cfg troupe.EntityConfig[Weather, Command]
	cfg.Persistence.SnapshotEvery = 100
	stations, err := troupe.EventSourced(n, "station", Station{}, cfg)
	if err != nil {
		return err
	}
	if err := n.Serve(routes(stations)); err != nil {
		return err
	}
	return n.OnUp(func(context.Context) error {
		fmt.Printf("node %s answers at http://%s\n", n.Cluster().Self().Addr, n.HTTPAddr())
		return nil
	})
}

func routes(stations *troupe.Entities[Command]) http.Handler {
	statuses := troupe.Statuses{errReading: http.StatusBadRequest, errNoDay: http.StatusNotFound}
	mux := http.NewServeMux()
	mux.HandleFunc("POST /stations/{id}", func(w http.ResponseWriter, r *http.Request) {
		var reading Reading
		if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, 1000)).Decode(&reading); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		day, err := actor.Call(r.Context(), stations.Ref(r.PathValue("id")), Record{Reading: reading})
		statuses.Respond(w, r, day, err)
	})
	mux.HandleFunc("GET /stations/{id}/{date}", func(w http.ResponseWriter, r *http.Request) {
		day, err := actor.Call(r.Context(), stations.Ref(r.PathValue("id")), Show{Date: r.PathValue("date")})
		statuses.Respond(w, r, day, err)
	})
	return mux
}
