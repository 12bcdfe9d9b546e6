package management_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strconv"
	"testing"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/management"
	"github.com/troupe-go/troupe/sharding"
)

// BenchmarkScrape reads /metrics of a node with 100,000 actors and 10,000 entities. Most of
// these scrapes reuse an earlier scan of the mailboxes; see actor.System.TypeStats.
func BenchmarkScrape(b *testing.B) {
	log, reg := zerolog.Nop(), codec.NewRegistry()
	require.NoError(b, codec.Register[add](reg, "test.Add"))
	sys, err := actor.NewSystem("shop", actor.Config{Logger: &log, Registry: reg})
	require.NoError(b, err)
	defer func() { require.NoError(b, sys.Stop(context.Background())) }()
	cl, err := cluster.Start(b.Context(), sys, cluster.Config{Listen: "127.0.0.1:0"})
	require.NoError(b, err)
	handler, err := management.Handler(cl, management.Config{Token: token})
	require.NoError(b, err)
	carts, err := sharding.Start(cl, sharding.Config[add]{Name: "cart", New: func(*sharding.Entity) actor.Receiver[add] { return &counter{} }})
	require.NoError(b, err)
	for i := range 10_000 {
		_, err := actor.Ask(b.Context(), carts.Ref(strconv.Itoa(i)), add{})
		require.NoError(b, err)
	}
	for range 100_000 {
		_, err := sys.Spawn("", func() actor.Actor { return actor.Func(func(*actor.Context) {}) })
		require.NoError(b, err)
	}
	r := httptest.NewRequest(http.MethodGet, "/metrics", nil)
	r.Host = "localhost"
	r.Header.Set("Authorization", "Bearer "+token)
	for b.Loop() {
		w := httptest.NewRecorder()
		handler.ServeHTTP(w, r)
		require.Equal(b, http.StatusOK, w.Code)
	}
}
