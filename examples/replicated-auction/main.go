// Command replicated-auction runs an auction in two zones. The zones accept bids while they can't
// reach each other, and agree on the winner once they are connected.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/postgres"
	"github.com/troupe-go/troupe/persistence/replicated"
	"github.com/troupe-go/troupe/persistence/sqlite"
	"github.com/troupe-go/troupe/remote"
)

func main() {
	data := flag.String("data", "",
		"folder for a file of each zone, or the URL of an empty PostgreSQL database: postgres://…; empty: a temporary folder")
	flag.Parse()
	if err := run(context.Background(), os.Stdout, *data); err != nil {
		fmt.Fprintln(os.Stderr, "replicated-auction:", err)
		os.Exit(1)
	}
}

// run starts each zone alone and places bids in it. It then starts both zones together, so that
// they exchange their bids.
func run(ctx context.Context, out io.Writer, data string) error {
	if data == "" {
		dir, err := os.MkdirTemp("", "auction")
		if err != nil {
			return err
		}
		defer func() { _ = os.RemoveAll(dir) }()
		data = dir
	}
	w := &world{data: data}
	for _, alone := range []struct {
		zone string
		bids []Bid
	}{
		{"eu", []Bid{{Bidder: "ada", Amount: 10}, {Bidder: "bob", Amount: 25}}},
		{"us", []Bid{{Bidder: "cid", Amount: 30}, {Bidder: "dan", Amount: 20}}},
	} {
		z, err := w.open(ctx, alone.zone)
		if err != nil {
			return err
		}
		var best Best
		for _, bid := range alone.bids {
			if best, err = actor.Call(ctx, z.auction, bid); err != nil {
				break
			}
		}
		if err := errors.Join(err, z.close()); err != nil {
			return err
		}
		fmt.Fprintf(out, "%s alone: %s offers %d, the best of %d bids\n", alone.zone, best.Bidder, best.Amount, best.Bids)
	}
	return w.together(ctx, out)
}

// together starts both zones and waits until each has received all bids.
func (w *world) together(ctx context.Context, out io.Writer) error {
	names := []string{"eu", "us"}
	var zones []*zone
	for _, name := range names {
		z, err := w.open(ctx, name)
		if err != nil {
			return err
		}
		defer func() { _ = z.close() }()
		zones = append(zones, z)
	}
	for i, z := range zones {
		var best Best
		for best.Bids < 4 {
			var err error
			if best, err = actor.Call(ctx, z.auction, Show{}); err != nil {
				return err
			}
			time.Sleep(10 * time.Millisecond)
		}
		fmt.Fprintf(out, "%s again: %s offers %d, the best of %d bids\n", names[i], best.Bidder, best.Amount, best.Bids)
	}
	return nil
}

// world holds the location of the data, and the addresses of the zones. A real deployment would
// configure those addresses.
type world struct {
	data      string
	addresses sync.Map // maps each zone's name to the address of its node
}

// zone is a node with its own database.
type zone struct {
	sys     *actor.System
	db      persistence.DurableStore
	auction actor.Ref[Command]
}

func (w *world) open(ctx context.Context, name string) (*zone, error) {
	data, registry := w.data, codec.NewRegistry()
	log := slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelWarn}))
	var driver persistence.Driver = postgres.Driver{}
	if !strings.Contains(data, "://") {
		driver, data = sqlite.Driver{}, "sqlite://"+filepath.Join(data, name+".db")
	}
	if err := register(registry); err != nil {
		return nil, err
	}
	db, err := driver.OpenStore(ctx, persistence.Location{URL: data})
	if err != nil {
		return nil, err
	}
	z := &zone{db: db}
	if z.sys, err = actor.NewSystem("auction", actor.Config{Registry: registry, Logger: log}); err != nil {
		return nil, errors.Join(err, db.Close())
	}
	node, err := remote.Start(z.sys, remote.Config{Listen: "127.0.0.1:0"})
	if err == nil {
		w.addresses.Store(name, node.Addr())
		z.auction, err = actor.SpawnTyped(z.sys, "auction", func() actor.Receiver[Command] {
			return replicated.New(Auction{}, w.replica(name, z))
		})
	}
	if err != nil {
		return nil, errors.Join(err, z.close())
	}
	return z, nil
}

func (w *world) replica(name string, z *zone) replicated.Config[Best, Command] {
	return replicated.Config[Best, Command]{
		Replica: name, Others: []string{map[string]string{"eu": "us", "us": "eu"}[name]},
		Ref: func(other string) actor.Ref[Command] {
			address, known := w.addresses.Load(other)
			if !known {
				return actor.Ref[Command]{}
			}
			return actor.Narrow[Command](z.sys.RefAt(address.(string), "/user/auction"))
		},
		Message:   func(m replicated.Message) Command { return Replication{Message: m} },
		Store:     persistence.Config[replicated.State[Best]]{ID: "auction/1@" + name, Journal: z.db},
		PullEvery: time.Second,
	}
}

// close stops the node, and then closes its database.
func (z *zone) close() error { return errors.Join(z.sys.Stop(context.Background()), z.db.Close()) }
