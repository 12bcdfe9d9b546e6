package node

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/cassandra"
	"github.com/troupe-go/troupe/persistence/postgres"
	"github.com/troupe-go/troupe/persistence/sqlite"
)

const (
	// storeName is the name of the actor that reports the health of a node's store.
	storeName = "store"
	// storeTimeout is how long the readiness check waits for the entity nodes to report the health
	// of their stores. A missing answer doesn't count as a store failure, because the failure
	// detector handles silent nodes.
	storeTimeout = 500 * time.Millisecond
	// storesFresh is how long the health of the stores is cached, because orchestrators probe
	// readiness often.
	storesFresh = 200 * time.Millisecond
	// settingJournal is the key of the cluster setting that identifies the journal. A node with a
	// different journal can't join.
	settingJournal = "artifactstate.journal"
)

// IsDatabase reports whether data, as given by the user, is the URL of a database and not
// the path of a file.
func IsDatabase(data string) bool { return isPostgres(data) || isCassandra(data) }

func isCassandra(data string) bool { return cassandra.Driver{}.Accepts(data) }

func isPostgres(data string) bool {
	return strings.HasPrefix(data, "postgres://") || strings.HasPrefix(data, "postgresql://")
}

// DataName returns a form of data, a file path or database URL, that is safe to print: a URL loses
// its user, password and parameters. DataName doesn't use package url, which can't parse every list
// of hosts.
func DataName(data string) string {
	if !IsDatabase(data) {
		return data
	}
	scheme, rest, _ := strings.Cut(data, "://")
	place, parameters, _ := strings.Cut(rest, "?")
	if strings.Contains(parameters, "@") { // the password may be on either side of the "?"
		return scheme + "://…"
	}
	return scheme + "://" + place[strings.LastIndex(place, "@")+1:]
}

// locate returns the store driver for data, a file path or database URL, and the URL to pass to
// that driver.
func locate(data string) (persistence.Driver, string) {
	switch {
	case isCassandra(data):
		return cassandra.Driver{}, data
	case isPostgres(data):
		// The entity nodes already commit in parallel with each other. A single writer per node
		// batches more writes into each commit.
		return postgres.Driver{Config: postgres.Config{Schema: "artifactstate", Writers: 1}}, data
	}
	return sqlite.Driver{}, "sqlite://" + data
}

// ownerOf returns the name under which a cluster owns its data. origin is usually the address of
// the first seed. Only that node can form a cluster, so two running clusters never share the name,
// and the name survives a restart of all nodes.
func ownerOf(origin string) string { return systemName + "@" + origin }

// OpenData opens c.Data as an entity node with the configuration c would. If the data belongs to the
// cluster named c.TakeOverFrom, OpenData transfers the ownership.
func OpenData(ctx context.Context, c Config) (persistence.DurableStore, error) {
	driver, s := c.store()
	at := persistence.Location{URL: s.URL, Schema: s.Schema, Owner: s.Owner, TakeOverFrom: s.TakeOverFrom, ConnectionsMax: s.ConnectionsMax}
	if at.Owner == troupe.None {
		at.Owner = ""
	}
	store, err := driver.OpenStore(ctx, at)
	if err != nil {
		return nil, explainOwner(c.Data, fmt.Errorf("open the data: %w", err))
	}
	return store, nil
}

// explainOwner replaces err with advice for the user if err means that the data belongs to another
// cluster. It returns other errors unchanged.
func explainOwner(data string, err error) error {
	owner, ok := errors.AsType[*persistence.OwnerError](err)
	if !ok {
		return err
	}
	return fmt.Errorf("%s belongs to the cluster %s, and this is %s: use another place, with -data; "+
		"or, when nothing of that cluster runs any more, take it over, with -take-over-from %s",
		DataName(data), owner.Owner, owner.Caller, owner.Owner)
}

type storeQuery struct {
	actor.MessageOf[storeQuery]
	actor.Returns[storeState]
}

type storeState struct {
	// Trouble is the reason why the store can't be written to, or empty if the store is healthy.
	Trouble string
}

func registerStore(reg *codec.Registry) error {
	return codec.RegisterAll(reg,
		codec.Named[storeQuery]("artifactstate.StoreQuery.v1"),
		codec.Named[storeState]("artifactstate.StoreState.v1"),
	)
}

type storeActor struct{ store persistence.DurableStore }

func (a storeActor) Receive(ctx *actor.Context, q storeQuery) {
	var state storeState
	if err := a.store.Err(); err != nil {
		state.Trouble = err.Error()
	}
	actor.Reply(ctx, q, state)
}

// stores caches the result of the last health check of all entity nodes' stores, and the time of
// that check.
type stores struct {
	mu   sync.Mutex // guards the cached result; held during a health check
	at   time.Time
	last error
}

// storesReady returns an error if the store of an entity node can't be written to. It asks
// the nodes, for storeTimeout at most, unless there is a recent result.
func (n *service) storesReady() error {
	n.stores.mu.Lock()
	defer n.stores.mu.Unlock()
	if now := n.System().Clock().Now(); n.stores.at.IsZero() || now.Sub(n.stores.at) > storesFresh {
		n.stores.last = n.askStores()
		n.stores.at = n.System().Clock().Now()
	}
	return n.stores.last
}

func (n *service) askStores() error {
	ctx, cancel := context.WithTimeout(context.Background(), storeTimeout)
	defer cancel()
	var mu sync.Mutex
	var errs []error
	var asked sync.WaitGroup
	for _, addr := range entityNodes(n.Cluster().State()) {
		asked.Go(func() {
			ref := actor.Narrow[storeQuery](n.System().RefAt(addr, "/user/"+storeName))
			state, err := actor.Call(ctx, ref, storeQuery{})
			if err != nil || state.Trouble == "" {
				return
			}
			mu.Lock()
			defer mu.Unlock()
			errs = append(errs, fmt.Errorf("%s: %s", addr, state.Trouble))
		})
	}
	asked.Wait()
	if len(errs) == 0 {
		return nil
	}
	return errors.New("entity nodes can't store anything: " + strings.ReplaceAll(errors.Join(errs...).Error(), "\n", "; "))
}
