package client_test

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/client"
	"github.com/troupe-go/troupe/client/gateway"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/remote"
	"github.com/troupe-go/troupe/sharding"
)

// BenchmarkAsk compares an ask from a client with one between nodes. Both ends are in this process.
func BenchmarkAsk(b *testing.B) {
	inside, outside := newSystem(b, "inside"), newSystem(b, "outside")
	defer func() {
		require.NoError(b, outside.Stop(context.Background()))
		require.NoError(b, inside.Stop(context.Background()))
	}()
	_, err := actor.SpawnTyped(inside, "api", func() actor.Receiver[string] { return echo("api") })
	require.NoError(b, err)
	node, err := remote.Start(inside, remote.Config{Listen: "127.0.0.1:0"})
	require.NoError(b, err)
	_, err = remote.Start(outside, remote.Config{Listen: "127.0.0.1:0"})
	require.NoError(b, err)
	gate, err := gateway.Start(inside, gateway.Config{Listen: "127.0.0.1:0", Allow: []gateway.Target{gateway.Actor("/user/api")}})
	require.NoError(b, err)
	c, err := client.Start(outside, client.Config{Contacts: []string{gate.Addr()}})
	require.NoError(b, err)
	for _, from := range []struct {
		name string
		to   actor.PID
	}{
		{"node", outside.RefAt(node.Addr(), "/user/api")},
		{"client", client.Actor[any](c, "/user/api").PID()},
	} {
		b.Run(from.name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				_, err := actor.AskAs[string](context.Background(), from.to, any("hello"))
				require.NoError(b, err)
			}
		})
	}
}

// confirmer discards its messages, and signals on the channel when it receives "last".
type confirmer chan struct{}

func (c confirmer) Receive(_ *actor.Context, msg string) {
	if msg == "last" {
		c <- struct{}{}
	}
}

// BenchmarkTell measures a client's tells until their receiver has handled them. Both ends are in
// this process. In "bulk", the tells follow each other without a pause. In "single", each one waits
// for its predecessor, so the gateway can't share any work between them.
func BenchmarkTell(b *testing.B) {
	inside, outside := newSystem(b, "inside"), newSystem(b, "outside")
	defer func() {
		require.NoError(b, outside.Stop(context.Background()))
		require.NoError(b, inside.Stop(context.Background()))
	}()
	handled := make(confirmer, 1)
	_, err := actor.SpawnTyped(inside, "api", func() actor.Receiver[string] { return handled })
	require.NoError(b, err)
	node, err := cluster.Start(b.Context(), inside, cluster.Config{Listen: "127.0.0.1:0"})
	require.NoError(b, err)
	accounts, err := sharding.Start(node, sharding.Config[string]{Name: "account", New: func(*sharding.Entity) actor.Receiver[string] { return handled }})
	require.NoError(b, err)
	gate, err := gateway.Start(inside, gateway.Config{Listen: "127.0.0.1:0", Allow: []gateway.Target{gateway.Actor("/user/api"), gateway.Entities(accounts)}})
	require.NoError(b, err)
	c, err := client.Start(outside, client.Config{Contacts: []string{gate.Addr()}})
	require.NoError(b, err)
	for _, to := range []struct {
		name string
		ref  actor.Ref[string]
	}{
		{"actor", client.Actor[string](c, "/user/api")},
		{"entity", client.Entity[string](c, "account", "1")},
	} {
		confirm := func() {
			to.ref.Tell("last")
			<-handled
		}
		confirm() // connects the client and starts the entity before the measurement
		b.Run(to.name+"/bulk", func(b *testing.B) {
			b.ReportAllocs()
			for range b.N - 1 { // b.Loop would stop the timer before the tells have arrived
				to.ref.Tell("a line of an import, with a product's name and its price")
			}
			confirm()
		})
		b.Run(to.name+"/single", func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				confirm()
			}
		})
	}
}

// BenchmarkPayload measures asks that carry 900 kB to the cluster and back. Both ends are in this
// process.
func BenchmarkPayload(b *testing.B) {
	inside, outside := newSystem(b, "inside"), newSystem(b, "outside")
	defer func() {
		require.NoError(b, outside.Stop(context.Background()))
		require.NoError(b, inside.Stop(context.Background()))
	}()
	_, err := inside.Spawn("api", func() actor.Actor { return actor.Func(func(ctx *actor.Context) { ctx.Reply(ctx.Message()) }) })
	require.NoError(b, err)
	gate, err := gateway.Start(inside, gateway.Config{Listen: "127.0.0.1:0", Allow: []gateway.Target{gateway.Actor("/user/api")}})
	require.NoError(b, err)
	c, err := client.Start(outside, client.Config{Contacts: []string{gate.Addr()}})
	require.NoError(b, err)
	api, payload := client.Actor[any](c, "/user/api"), make([]byte, 900_000)
	b.SetBytes(2 * int64(len(payload)))
	b.ReportAllocs()
	for b.Loop() {
		_, err := actor.AskAs[[]byte](b.Context(), api, any(payload))
		require.NoError(b, err)
	}
}
