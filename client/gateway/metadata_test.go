package gateway_test

import (
	"context"
	"runtime"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/client/gateway"
	"github.com/troupe-go/troupe/client/internal/core"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/testkit"
	"github.com/troupe-go/troupe/testkit/memnet"
)

// quitter is a message whose decoder calls runtime.Goexit.
type quitter struct{}

func (quitter) AppendWire(_ codec.Scope, b []byte) ([]byte, error) { return b, nil }

func (*quitter) DecodeWire(codec.Scope, []byte) error {
	runtime.Goexit()
	return nil
}

func TestTheMetadataOfAnAbortedMessageDoesNotReachTheNext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		net, sys := memnet.New(), newSystem(t, "inside")
		defer func() { require.NoError(t, sys.Stop(context.Background())) }()
		require.NoError(t, codec.Register[quitter](sys.Registry(), "quitter"))
		tenants := make(chan string, 2)
		receive := actor.Func(func(ctx *actor.Context) { tenants <- actor.MetadataOf(ctx).Get("tenant") })
		testkit.Must(sys.Spawn("api", func() actor.Actor { return receive }))
		testkit.Must(gateway.Start(sys, gateway.Config{
			Listen: "gate:1", Transport: net.Node("gate:1"), Allow: []gateway.Target{gateway.Actor("/user/api")}, Metadata: []string{"tenant"},
		}))
		s := dial(net, "home:1")
		s.send(hello)
		tell := func(msg any) {
			body := testkit.Must(sys.Registry().Append(sys.Scope(), nil, msg))
			s.send(core.Frame{Kind: core.Tell, Target: core.Target{Kind: core.Actor, Name: "/user/api"}, Body: body})
		}
		metadata := core.Frame{Kind: core.Metadata, Text: "tenant=a"}

		s.send(metadata)
		tell("with metadata")
		require.Equal(t, "a", <-tenants)
		s.send(metadata)
		tell(quitter{})
		tell("without metadata")
		require.Empty(t, <-tenants)
	})
}
