package management_test

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/management"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/sharding/remember"
)

// lamps starts entities that are remembered in a journal.
func (n *node) lamps(journal persistence.Journal) *sharding.Sharding[add] {
	n.t.Helper()
	lamps, err := sharding.Start(n.cl, sharding.Config[add]{
		Name: "lamp", Shards: 4, Remember: remember.New(journal),
		New: func(*sharding.Entity) actor.Receiver[add] { return &counter{} },
	})
	require.NoError(n.t, err)
	return lamps
}

type (
	idsBody struct {
		Total int
		IDs   []string
	}
	rememberedBody struct {
		Type, Node       string
		Entities         int
		Missing, Surplus idsBody
		Rebuilt          bool
	}
)

// change writes to the store of remembered entities, bypassing the node.
func change(t *testing.T, lamps *sharding.Sharding[add], journal persistence.Journal, started, stopped []string) {
	t.Helper()
	for _, s := range lamps.Shards() {
		if s.Shard == lamps.ShardOf(stopped[0]) {
			id := sharding.ShardID{Sharding: lamps.Name(), Shard: s.Shard}
			require.NoError(t, remember.New(journal).Update(t.Context(), id, s.Epoch, started, stopped))
			return
		}
	}
	require.Fail(t, "the node doesn't host the entity")
}

func TestADamagedStoreOfRememberedEntitiesIsReportedAndRebuilt(t *testing.T) {
	inClusterWith(t, withWrites, func(t *testing.T, nodes []*node) {
		a, b, journal := nodes[0], nodes[1], persistence.NewMemory()
		there := b.lamps(journal) // before the coordinator's node, so that both get shards
		here := a.lamps(journal)
		var lost []string // an entity of the second node
		for id := range strings.FieldsSeq("hall stairs attic cellar kitchen porch garage garden shed") {
			_, err := actor.Ask(t.Context(), here.Ref(id), add{})
			require.NoError(t, err)
			if here.Locate(id).Node == b.cl.Self() {
				lost = []string{id}
			}
		}
		time.Sleep(time.Second)
		const path = "/api/v1/remembered/lamp"
		mine := get[rememberedBody](a, path)
		whole := get[rememberedBody](a, path+"?node=b:1")
		require.Equal(t, 9, mine.Entities+whole.Entities)
		require.Equal(t, rememberedBody{"lamp", "b:1", whole.Entities, idsBody{0, []string{}}, idsBody{0, []string{}}, false}, whole)

		change(t, there, journal, []string{"ghost"}, lost)
		damaged := whole
		damaged.Missing, damaged.Surplus = idsBody{1, lost}, idsBody{1, []string{"ghost"}}
		require.Equal(t, damaged, get[rememberedBody](a, path+"?node=b:1"))
		require.Equal(t, mine, get[rememberedBody](a, path), "each node only sees its own shards")

		a.refusesPut(400, "choose Rebuild", path+"?node=b:1")
		require.Equal(t, damaged, get[rememberedBody](a, path+"?node=b:1"))
		damaged.Rebuilt = true
		require.Equal(t, damaged, put[rememberedBody](a, path+"?node=b:1&operation=rebuild"))
		require.Equal(t, whole, get[rememberedBody](b, path))

		a.refuses(404, "[tea] not found", "/api/v1/remembered/tea")
		a.refuses(404, "only the program can turn that on", "/api/v1/remembered/cart")
		a.withThird(management.Config{Token: token}, func() {
			a.refusesPut(403, "c:1 was started without writes", path+"?operation=Rebuild&node=c:1")
		})
	})
}
