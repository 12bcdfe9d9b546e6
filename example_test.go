package troupe_test

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
)

// Use Run instead of Main in a program that handles signals and errors itself.
func ExampleRun() {
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	options := troupe.Options{Args: []string{"-listen", "127.0.0.1:0", "-management", "none", "-log", "error"}}
	err := troupe.Run(ctx, "hello", options, func(n *troupe.Node) error {
		troupe.MustSucceed(registerLikes(n))
		total := troupe.Must(troupe.Singleton(n, "total", func() actor.Receiver[Like] { return &Counter{} }))
		return n.OnUp(func(ctx context.Context) error {
			fmt.Println(actor.Call(ctx, total, Like{}))
			stop()
			return nil
		})
	})
	fmt.Println(err)
	// Output:
	// 1 <nil>
	// <nil>
}

type settings struct {
	troupe.Settings
	Payments struct{ URL string } // the section "payments", and TROUPE_PAYMENTS_URL
}

func (s *settings) flags(flags *flag.FlagSet) {
	flags.StringVar(&s.Payments.URL, "payments", "http://127.0.0.1:9000", "URL of the payment provider")
}

func (s *settings) setup(n *troupe.Node) error {
	n.Log().Info("payments go to the provider", "url", s.Payments.URL)
	return registerLikes(n)
}

// The application's settings come from the same file, environment and command line as those of the node.
func ExampleSettings() {
	var s settings
	troupe.Main("shop", troupe.Options{Settings: &s, Flags: s.flags}, s.setup)
}

func ExampleEntityConfig() {
	troupe.Main("likes", troupe.Options{}, func(n *troupe.Node) error {
		troupe.MustSucceed(registerLikes(n))
		var cfg troupe.EntityConfig[int, Like]
		cfg.Sharding.Role = "backend"
		cfg.Persistence.SnapshotEvery = 100
		troupe.Must(troupe.EventSourced(n, "post", Posts{}, cfg))
		return nil
	})
}

// A handler for server-sent events ends when its client disconnects or the node stops.
func ExampleNode_Stream() {
	type Published struct{ Post string }
	troupe.Main("news", troupe.Options{}, func(n *troupe.Node) error {
		troupe.MustSucceed(n.Register(troupe.Named[Published]("news.Published.v1")))
		news := troupe.Must(troupe.Topic[Published](n, "news"))
		return n.Serve(n.Stream(func(w http.ResponseWriter, r *http.Request) {
			stream, err := news.Stream(r.Context())
			if err != nil {
				troupe.Statuses{}.Respond(w, r, nil, err)
				return
			}
			w.Header().Set("Content-Type", "text/event-stream")
			for published, err := range stream.All() {
				if err != nil {
					return
				}
				fmt.Fprintf(w, "data: %q\n\n", published.Post)
				_ = http.NewResponseController(w).Flush()
			}
		}))
	})
}

// Start embeds a node in a service that has its own main function, flags, signal handling, logger
// and HTTP server.
func ExampleStart() {
	run := func() error {
		addr, seeds := flag.String("addr", ":8000", "address for clients"), flag.String("seeds", "", "addresses of the first nodes")
		flag.Parse()
		ctx, release := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
		defer release()

		var s troupe.Settings
		s.System.Logger, s.Cluster.Seeds = slog.Default(), strings.Fields(*seeds)
		var counters *troupe.Entities[Like]
		node, err := troupe.Start(ctx, "likes", troupe.Options{Settings: &s}, func(n *troupe.Node) error {
			troupe.MustSucceed(registerLikes(n))
			counters = troupe.Must(troupe.Sharded(n, "counter", func(*troupe.Entity) actor.Receiver[Like] { return &Counter{} }))
			return nil
		})
		if err != nil {
			return err
		}

		mux := http.NewServeMux()
		mux.HandleFunc("GET /ready", func(w http.ResponseWriter, r *http.Request) { troupe.Statuses{}.Respond(w, r, "ready", node.Ready()) })
		mux.HandleFunc("POST /posts/{id}/likes", func(w http.ResponseWriter, r *http.Request) {
			likes, err := actor.Call(r.Context(), counters.Ref(r.PathValue("id")), Like{})
			troupe.Statuses{}.Respond(w, r, likes, err)
		})
		server := &http.Server{Addr: *addr, Handler: mux}
		if err := node.Adopt(server); err != nil {
			return errors.Join(err, node.Stop(context.Background()))
		}
		served := make(chan error, 1)
		go func() { served <- server.ListenAndServe() }()

		select {
		case <-ctx.Done():
		case <-node.Context().Done(): // the node has failed, or an operator has asked it to leave
		case err = <-served:
		}
		if errors.Is(err, http.ErrServerClosed) {
			err = nil
		}
		return errors.Join(err, node.Stop(context.Background()))
	}
	if err := run(); err != nil {
		slog.Error("the service has ended", "error", err)
		os.Exit(troupe.ExitCode(err))
	}
}
