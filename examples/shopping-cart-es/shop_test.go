package main

import (
	"context"
	"errors"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/testing/pgtest"
	"github.com/troupe-go/troupe/persistence/persistencetest"
	"github.com/troupe-go/troupe/persistence/sqlite"
	"github.com/troupe-go/troupe/testkit/troupetest"
)

func TestMain(m *testing.M) { os.Exit(pgtest.Tests{M: m}.Run()) }

func TestAnOrderEmptiesTheCartAndEmptyOrdersOrAddsStoreNothing(t *testing.T) {
	played := persistencetest.Play(t, Carts{}, []Command{Add{Article: "pen", Pieces: 2}, Order{}, Order{}, Add{Article: "ink"}}...)
	require.Equal(t, []Event{Added{"pen", 2}, Ordered{Cart{"pen": 2}}}, played.Events)
	require.Empty(t, played.State)
}

// Later releases can read what earlier ones have stored.
func TestVersions(t *testing.T) {
	registry := codec.NewRegistry()
	require.NoError(t, codec.RegisterAll(registry, messages()...))
	samples := []Event{Added{"pen", 2}, Ordered{Cart{"pen": 2}}, Added{"ink", 1}}
	for _, events := range persistencetest.Versions(t, "testdata/events", registry, nil, samples...) {
		require.Equal(t, Cart{"ink": 1}, persistencetest.Replay(Carts{}, events...))
	}
}

// The events are in memory, and the table is in a temporary file. Both outlive the node.
func TestAnOrderCountsOnceAcrossRestarts(t *testing.T) {
	node := troupetest.Start(t, setup, troupetest.Config{Driver: sqlite.Driver{}})
	for _, sold := range []string{"200 2", "200 4"} {
		require.Equal(t, `200 {"pen":2}`, node.Request("POST", "/carts/ada", `{"article":"pen","pieces":2}`).String())
		require.Equal(t, `200 {"pen":2}`, node.Request("GET", "/carts/ada", "").String())
		require.Equal(t, http.StatusOK, node.Request("POST", "/carts/ada/order", "").Status)
		require.Equal(t, sold, node.Request("GET", "/sales/pen", "").String())
		node.Restart()
	}
}

func TestShop(t *testing.T) {
	t.Run("in SQLite", func(t *testing.T) { testShop(t, filepath.Join(t.TempDir(), "shop.db")) })
	t.Run("in PostgreSQL", func(t *testing.T) { testShop(t, pgtest.Database(t)) })
}

func testShop(t *testing.T, data string) {
	for _, sold := range []string{"2", "4"} { // the second round follows a restart
		o := options()
		// The node listens on free ports, and the default owner would change with its address.
		var s troupe.Settings
		s.Cluster.Listen, s.Management.Listen, s.Store.Owner = "127.0.0.1:0", troupe.None, troupe.None
		o.Settings = &s
		o.Args = []string{"-http", "127.0.0.1:0", "-data", data}
		ctx, stop := context.WithCancel(t.Context())
		up, ended := make(chan string, 1), make(chan error, 1)
		go func() {
			defer close(up)
			ended <- troupe.Run(ctx, "shop", o, func(n *troupe.Node) error {
				return errors.Join(setup(n), n.OnUp(func(context.Context) error { up <- n.HTTPAddr(); return nil }))
			})
		}()
		addr, started := <-up
		if !started {
			t.Fatal(<-ended)
		}
		shop := "http://" + addr
		post := func(path, text string) string {
			return body(t)(http.Post(shop+path, "application/json", strings.NewReader(text)))
		}
		require.Equal(t, `{"pen":2}`, post("/carts/ada", `{"article":"pen","pieces":2}`))
		require.Equal(t, `{"pen":2}`, body(t)(http.Get(shop+"/carts/ada")))
		require.Contains(t, post("/carts/bob/order", ""), errNothing.Error())
		require.Contains(t, post("/carts/ada/order", ""), `"ID":"cart/ada"`)
		require.Equal(t, "{}", body(t)(http.Get(shop+"/carts/ada")))
		require.Equal(t, sold, body(t)(http.Get(shop+"/sales/pen")))
		http.DefaultClient.CloseIdleConnections()
		stop()
		require.NoError(t, <-ended)
	}
}

// body returns the body of an answer.
func body(t *testing.T) func(*http.Response, error) string {
	return func(r *http.Response, err error) string {
		t.Helper()
		require.NoError(t, err)
		defer func() { _ = r.Body.Close() }()
		text, err := io.ReadAll(r.Body)
		require.NoError(t, err)
		return strings.TrimSpace(string(text))
	}
}
