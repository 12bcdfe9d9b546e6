package sharding_test

import (
	"fmt"
	"reflect"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/clusterrouter"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
	"github.com/troupe-go/troupe/pubsub"
	"github.com/troupe-go/troupe/router"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/singleton"
	"github.com/troupe-go/troupe/testkit"
)

type (
	forgottenOrder   struct{}
	forgottenAnswer  struct{}
	forgottenReply   struct{}
	forgottenReplyTo struct{}
	forgottenField   struct{}
	onlyLocal        struct{}

	knownAsk     struct{}
	knownTell    struct{}
	knownReplyTo struct{ To actor.Ref[forgottenReplyTo] }
	knownWrapper struct{ Value any }
)

type forgetful struct{}

func (forgetful) Receive(ctx *actor.Context, msg any) {
	switch msg.(type) {
	case knownAsk:
		ctx.Reply(forgottenAnswer{})
	case knownTell:
		ctx.Reply(forgottenReply{})
		ctx.Tell(ctx.Self(), onlyLocal{})
	case onlyLocal:
	}
}

func TestOneNodeFindsTheMissingRegistrationsOfEveryComponent(t *testing.T) {
	receiver := func() actor.Receiver[any] { return forgetful{} }
	for component, start := range map[string]func(*cluster.Cluster) actor.PID{
		"an entity of type cart": func(cl *cluster.Cluster) actor.PID {
			return testkit.Must(sharding.Start(cl, sharding.Config[any]{Name: "cart", New: func(*sharding.Entity) actor.Receiver[any] { return forgetful{} }})).Ref("a")
		},
		"singleton clerk": func(cl *cluster.Cluster) actor.PID {
			return testkit.Must(singleton.Start(cl, singleton.Config[any]{Name: "clerk", New: receiver}))
		},
		"router workers": func(cl *cluster.Cluster) actor.PID {
			testkit.Must(actor.SpawnTyped(cl.System(), "worker", receiver))
			return testkit.Must(clusterrouter.Group(cl.System(), "workers", clusterrouter.GroupConfig{Cluster: cl, Paths: []string{"/user/worker"}}, router.RoundRobin{}))
		},
	} {
		t.Run(component, func(t *testing.T) {
			withUnsendable(t, func(t *testing.T, cl *cluster.Cluster, found func() []string) {
				to, sys := start(cl), cl.System()
				sender := testkit.Must(actor.SpawnTyped(sys, "sender", receiver))
				testkit.Must(actor.AskAs[forgottenAnswer](t.Context(), to, knownAsk{}))
				to.Tell(forgottenOrder{})
				to.Tell(forgottenOrder{})
				to.Tell(knownWrapper{forgottenField{}})
				to.Tell(knownReplyTo{actor.Narrow[forgottenReplyTo](sender)})
				require.NoError(t, to.TellFrom(knownTell{}, sender))
				sender.Tell(onlyLocal{})
				synctest.Wait()
				require.ElementsMatch(t, []string{
					missing("forgottenAnswer", "a reply of "+component),
					missing("forgottenOrder", "a message to "+component),
					missing("forgottenField", "a message to "+component),
					missing("forgottenReplyTo", "a reply of "+component+" to sharding_test.knownReplyTo.To"),
					missing("forgottenReply", "a reply of "+component),
				}, found())
			})
		})
	}
	t.Run("a topic, but no local router", func(t *testing.T) {
		withUnsendable(t, func(t *testing.T, cl *cluster.Cluster, found func() []string) {
			testkit.Must(router.PoolTyped(cl.System(), "pool", 1, receiver, router.RoundRobin{})).Tell(onlyLocal{})
			require.NoError(t, pubsub.Topic[forgottenOrder]("orders").Publish(cl.System(), forgottenOrder{}))
			synctest.Wait()
			require.Equal(t, []string{missing("forgottenOrder", `a message to topic "orders"`)}, found())
		})
	})
}

func missing(typ, where string) string {
	return fmt.Sprintf(`sharding_test.%[1]s, in %[2]s, can't be sent to another node: type not registered: `+
		`add codec.Named[sharding_test.%[1]s]("sharding_test.%[1]s.v1") to the registrations of its protocol; `+
		`in a service, pass troupe.Named to Node.Register`, typ, where)
}

// withUnsendable runs a test on one node. found returns the errors of the node's check.
func withUnsendable(t *testing.T, test func(t *testing.T, cl *cluster.Cluster, found func() []string)) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		var mu sync.Mutex
		var found []string
		w.Configure = func(c *clustertest.Config) {
			c.System = access.Observe(c.System, &access.Observer{Unsendable: func(_ reflect.Type, err error) {
				mu.Lock()
				defer mu.Unlock()
				found = append(found, err.Error())
			}})
			require.NoError(t, codec.RegisterAll(c.System.Registry,
				codec.Named[knownAsk]("ask"), codec.Named[knownTell]("tell"),
				codec.Named[knownReplyTo]("replyTo"), codec.Named[knownWrapper]("wrapper")))
		}
		test(t, w.Start("a:1")[0], func() []string {
			mu.Lock()
			defer mu.Unlock()
			return found
		})
	})
}
