package receptionist

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	local "github.com/troupe-go/troupe/actor/receptionist"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/ddata"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
	"github.com/troupe-go/troupe/pubsub"
	"github.com/troupe-go/troupe/singleton"
	"github.com/troupe-go/troupe/testkit"
)

// legacyNode speaks the protocol of release 0.2. A probe gets what is sent to its receptionist.
type legacyNode struct {
	t            *testing.T
	data         *ddata.Data
	receptionist actor.PID
	*testkit.Probe
}

func startLegacy(t *testing.T, n *cluster.Cluster) legacyNode {
	l := legacyNode{t: t, Probe: testkit.NewProbe(t, n.System())}
	var err error
	require.NoError(t, registerTypes(n.System().Registry()))
	l.data, err = ddata.Start(n, ddata.Config{Name: "receptionist"})
	require.NoError(t, err)
	l.receptionist, err = n.System().Internal().Spawn("cluster-receptionist", func() actor.Actor {
		return actor.Func(func(ctx *actor.Context) { l.PID().Tell(ctx.Message()) })
	})
	require.NoError(t, err)
	return l
}

func (l legacyNode) refs(name string) []actor.PID {
	s, err := read[legacyRefs](l.data, name)
	require.NoError(l.t, err)
	return slices.Collect(s.All())
}

func (l legacyNode) update(name string, change func(legacyRefs) legacyRefs) {
	require.NoError(l.t, update(l.data, name, change))
	time.Sleep(100 * time.Millisecond)
}

type forwarder struct{ to actor.PID }

func (f forwarder) Receive(_ *actor.Context, msg string) { f.to.Tell(msg) }

func TestLegacyNodesAreUnderstoodInBothDirections(t *testing.T) {
	const news, printers = pubsub.Topic[string]("news"), local.ServiceKey[string]("printers")
	const topic, group, service = "topic news string", `group "mail" topic news string`, "service printers string"
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		a, b := w.Open("a:1"), w.Open("b:1")
		require.NoError(t, Start(a))
		require.NoError(t, Start(b))
		sys, p, member, clerk := a.System(), testkit.NewProbe(t, a.System()), testkit.NewProbe(t, a.System()), testkit.NewProbe(t, a.System())
		for _, n := range []*cluster.Cluster{a, b} {
			ref, err := singleton.Start(n, singleton.Config[string]{Name: "clerk", New: func() actor.Receiver[string] { return forwarder{clerk.PID()} }})
			require.NoError(t, err)
			require.NoError(t, news.Subscribe(n.System(), ref))
		}
		require.NoError(t, news.Subscribe(sys, testkit.Ref[string](p)))
		require.NoError(t, news.SubscribeGroup(sys, "mail", testkit.Ref[string](member)))
		require.NoError(t, printers.Register(sys, testkit.Ref[string](p)))
		w.AwaitUp(time.Minute)
		node := w.Open("c:1")
		w.AwaitUp(time.Minute)
		old := startLegacy(t, node)
		time.Sleep(10 * time.Second)

		for _, key := range []string{topic, group} {
			relays := old.refs("at/" + key)
			require.Len(t, relays, 1)
			relays[0].Tell(relay{key, "from the old"})
		}
		for _, probe := range []*testkit.Probe{p, member, clerk} {
			probe.Expect("from the old")
		}
		mirrored := old.refs("at/" + service)
		require.Len(t, mirrored, 1)
		require.Equal(t, p.PID().Location(), mirrored[0].Location())
		old.update("at/"+service, func(s legacyRefs) legacyRefs { return s.Remove(mirrored...) })
		require.Equal(t, mirrored, old.refs("at/"+service), "a node restores what a legacy leader removes")

		old.update("at/"+topic, func(s legacyRefs) legacyRefs { return s.Add(old.receptionist) })
		old.update("at/"+service, func(s legacyRefs) legacyRefs { return s.Add(old.PID()) })
		require.NoError(t, news.Publish(b.System(), "from the new"))
		old.Expect(relay{topic, "from the new"})
		for _, probe := range []*testkit.Probe{p, member, clerk} {
			probe.Expect("from the new")
			probe.ExpectNoMessage(time.Second)
		}
		found, err := printers.Find(context.Background(), b.System())
		require.NoError(t, err)
		require.Len(t, found.Refs, 2, "a mirror isn't listed again")
		require.NoError(t, printers.Deregister(b.System(), actor.Narrow[string](b.System().RefOf(old.PID().Location()))))
		old.Expect(registration{service, old.PID(), false})
		node.System().RefAt("a:1", replicatorPath).Tell(registration{service, mirrored[0], false})
		time.Sleep(time.Second)
		require.Equal(t, []actor.PID{old.PID()}, old.refs("at/"+service))

		w.Stop(node)
		old.data = ddata.Running(b.System())[0]
		w.Until("the legacy keys are empty", time.Minute, func() bool {
			return len(old.refs("at/"+topic))+len(old.refs("at/"+group))+len(old.refs("at/"+service)) == 0
		})
	})
}

func TestAStreamOpensBesideANodeThatKnowsNoPins(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		a, old := w.Open("a:1"), w.Open("old:1")
		require.NoError(t, Start(a))
		testkit.Must(ddata.Start(old, ddata.Config{Name: "receptionist"}))
		testkit.Must(old.System().Internal().Spawn(replicatorName, func() actor.Actor { return actor.Func(func(*actor.Context) {}) }))
		w.AwaitUp(time.Minute)
		time.Sleep(5 * time.Second)
		begun := time.Now()
		testkit.Must(pubsub.Topic[string]("news").Stream(t.Context(), a.System(), pubsub.StreamConfig{})).Close()
		require.InDelta(t, unpinnedGrace, time.Since(begun), float64(100*time.Millisecond))
	})
}
