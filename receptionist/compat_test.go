package receptionist

import (
	"reflect"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	local "github.com/troupe-go/troupe/actor/receptionist"
	"github.com/troupe-go/troupe/ddata"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/receptionist/directory"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
	"github.com/troupe-go/troupe/pubsub"
	"github.com/troupe-go/troupe/testkit"
)

// A cluster that has never stopped may still carry keys that begin with "at/", which nobody reads.
func TestLeftoverKeysAreIgnored(t *testing.T) {
	const printers, text = local.ServiceKey[string]("printers"), "service printers string"
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		old := w.Open("old:1")
		require.NoError(t, registerTypes(old.System().Registry()))
		data := testkit.Must(ddata.Start(old, ddata.Config{Name: "receptionist"}))
		leftover := testkit.NewProbe(t, old.System())
		w.AwaitUp(time.Minute)
		require.NoError(t, update(data, "at/"+text, func(s ddata.ORSet[actor.PID]) ddata.ORSet[actor.PID] { return s.Add(leftover.PID()) }))

		a := w.Open("a:1")
		require.NoError(t, Start(a))
		w.AwaitUp(time.Minute)
		printer := testkit.NewProbe(t, a.System())
		key := directory.NewKey(old.System().Registry(), directory.Service, string(printers), reflect.TypeFor[string]())
		old.System().RefAt("a:1", replicatorPath).Tell(registration{key.Encode(), old.System().RefOf(printer.PID().Location()), true})
		time.Sleep(10 * time.Second)

		require.Equal(t, []string{"at/" + text}, component.All[*ddata.Data](a.System())[0].Keys("at"))
		found := testkit.Must(printers.Find(t.Context(), a.System()))
		require.Len(t, found.Refs, 1)
		require.Equal(t, printer.PID().Location(), found.Refs[0].PID().Location())
	})
}

// The actor at the replicator's path keeps the probe from revealing that the node runs no receptionist.
func TestAStreamOpensBesideANodeThatCannotDecodePins(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		a, old := w.Open("a:1"), w.Open("old:1")
		require.NoError(t, Start(a))
		testkit.Must(ddata.Start(old, ddata.Config{Name: "receptionist"}))
		testkit.Must(access.Spawner(old.System()).Spawn(replicatorName, func() actor.Actor { return actor.Func(func(*actor.Context) {}) }))
		w.AwaitUp(time.Minute)
		time.Sleep(5 * time.Second)
		begun := time.Now()
		testkit.Must(pubsub.Topic[string]("news").Stream(t.Context(), a.System(), pubsub.StreamConfig{})).Close()
		require.InDelta(t, unpinnedGrace, time.Since(begun), float64(100*time.Millisecond))
	})
}
