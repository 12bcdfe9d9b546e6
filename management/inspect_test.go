package management_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/management"
	"github.com/troupe-go/troupe/remote"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/singleton"
	"github.com/troupe-go/troupe/testkit"
	"github.com/troupe-go/troupe/testkit/memnet"
)

const secret = "the secret of this cluster"

// add is the only message of the entities here.
type add struct{ actor.Returns[int] }

type counter struct{ n int }

func (c *counter) Receive(ctx *actor.Context, m add) {
	c.n++
	actor.Reply(ctx, m, c.n)
}

// node is a member of a cluster of two, in virtual time.
type node struct {
	t       *testing.T
	net     *memnet.Network
	sys     *actor.System
	cl      *cluster.Cluster
	carts   *sharding.Sharding[add]
	handler http.Handler
}

func inCluster(t *testing.T, f func(t *testing.T, nodes []*node)) {
	inClusterWith(t, management.Config{Token: token}, f)
}

func inClusterWith(t *testing.T, cfg management.Config, f func(t *testing.T, nodes []*node)) {
	synctest.Test(t, func(t *testing.T) {
		net, nodes := memnet.New(), []*node{}
		defer func() {
			var ended sync.WaitGroup
			for _, n := range nodes {
				ended.Go(func() { _ = n.sys.Stop(context.Background()) })
			}
			ended.Wait()
		}()
		for _, addr := range []string{"a:1", "b:1"} {
			nodes = append(nodes, openNode(t, net, addr, cfg))
		}
		for _, n := range nodes {
			<-n.cl.Up().Done()
		}
		synctest.Wait() // a node can be Up before the other one has published that change
		f(t, nodes)
	})
}

func openNode(t *testing.T, net *memnet.Network, addr string, cfg management.Config) *node {
	log, reg := testkit.Logger(t), codec.NewRegistry()
	require.NoError(t, codec.Register[add](reg, "test.Add"))
	require.NoError(t, codec.Register[sold](reg, "test.Sold"))
	sys, err := actor.NewSystem("shop", actor.Config{Logger: &log, Registry: reg, MessageAges: true})
	require.NoError(t, err)
	key, err := remote.NewSecret([]byte(secret))
	require.NoError(t, err)
	cl, err := cluster.Open(sys, cluster.Config{
		Listen: addr, Seeds: []string{"a:1"},
		Remote: remote.Config{Transport: net.Node(addr), Secrets: []remote.Secret{key}, Plaintext: true},
	})
	require.NoError(t, err)
	n := &node{t: t, net: net, sys: sys, cl: cl}
	n.handler, err = management.Handler(cl, cfg)
	require.NoError(t, err)
	n.carts, err = sharding.Start(cl, sharding.Config[add]{Name: "cart", Shards: 8, New: func(*sharding.Entity) actor.Receiver[add] { return &counter{} }})
	require.NoError(t, err)
	return n
}

// withThird runs f while a third node is a member.
func (n *node) withThird(cfg management.Config, f func()) {
	third := openNode(n.t, n.net, "c:1", cfg)
	defer func() { _ = third.sys.Stop(context.Background()) }()
	<-third.cl.Up().Done()
	synctest.Wait()
	f()
}

func (n *node) answer(method, path string, change func(r *http.Request)) *httptest.ResponseRecorder {
	r := httptest.NewRequest(method, path, nil)
	r.Host = "localhost"
	r.Header.Set("Authorization", "Bearer "+token)
	if change != nil {
		change(r)
	}
	w := httptest.NewRecorder()
	n.handler.ServeHTTP(w, r)
	return w
}

// get decodes the answer into a T, which must have all of the answer's fields.
func get[T any](n *node, path string) (v T) {
	n.t.Helper()
	w := n.answer("GET", path, nil)
	require.Equal(n.t, 200, w.Code, "%s: %s", path, w.Body)
	d := json.NewDecoder(w.Body)
	d.DisallowUnknownFields()
	require.NoError(n.t, d.Decode(&v))
	return v
}

func (n *node) refuses(status int, text, path string) {
	n.t.Helper()
	w := n.answer("GET", path, nil)
	require.Equal(n.t, status, w.Code, "%s: %s", path, w.Body)
	require.Contains(n.t, w.Body.String(), text)
}

type (
	actorBody struct {
		Path                               string
		Depth, Waiting, Restarts, Children int
		Processed                          uint64
		OldestSeconds                      float64
		Busy                               bool
	}
	actorsBody struct {
		Actors      []actorBody
		Total, Next int
	}
)

func (b actorsBody) paths() (all []string) {
	for _, a := range b.Actors {
		all = append(all, a.Path)
	}
	return all
}

// parent has a child for each name, and shows its state.
type parent struct {
	children []string
	state    any
	added    int
}

func (p *parent) PreStart(ctx *actor.Context) error {
	for _, name := range p.children {
		if _, err := ctx.Spawn(name, func() actor.Actor { return actor.Func(func(*actor.Context) {}) }); err != nil {
			return err
		}
	}
	return nil
}

func (p *parent) Receive(ctx *actor.Context) {
	switch m := ctx.Message().(type) {
	case chan struct{}:
		<-m
	case add:
		p.added++
		actor.Reply(ctx, m, p.added)
	}
}

func (p *parent) Inspect() any {
	if err, ok := p.state.(error); ok {
		panic(err)
	}
	return p.state
}

func (n *node) spawn(name string, p parent) actor.PID {
	n.t.Helper()
	pid, err := n.sys.Spawn(name, func() actor.Actor { return &p })
	require.NoError(n.t, err)
	return pid
}

func TestTheActorTreeIsFilteredAndPagedByTheQuery(t *testing.T) {
	inCluster(t, func(t *testing.T, nodes []*node) {
		n := nodes[0]
		n.spawn("shop", parent{children: []string{"a", "b", "c%2Fd"}})
		n.spawn("shops", parent{})
		synctest.Wait()
		for query, want := range map[string]actorsBody{
			"under=/user/shop":                  {Total: 4, Actors: []actorBody{{Path: "/user/shop", Depth: 1, Children: 3}, {Path: "/user/shop/a", Depth: 2}, {Path: "/user/shop/b", Depth: 2}, {Path: "/user/shop/c%2Fd", Depth: 2}}},
			"under=/user/shop/&depth=1":         {Total: 1, Actors: []actorBody{{Path: "/user/shop", Depth: 1, Children: 3}}},
			"under=/user/shop&limit=1":          {Total: 4, Next: 1, Actors: []actorBody{{Path: "/user/shop", Depth: 1, Children: 3}}},
			"under=/user/shop&limit=2&offset=2": {Total: 4, Actors: []actorBody{{Path: "/user/shop/b", Depth: 2}, {Path: "/user/shop/c%2Fd", Depth: 2}}},
			"under=/user/shop&offset=9":         {Total: 4, Actors: []actorBody{}},
			"under=/nowhere":                    {Actors: []actorBody{}},
		} {
			require.Equal(t, want, get[actorsBody](n, "/api/v1/actors?"+query), query)
		}
		require.Equal(t, []string{"/user", "/system"}, get[actorsBody](n, "/api/v1/actors?depth=1").paths())
		for query, why := range map[string]string{
			"limit=0": "from 1 to 1000", "limit=1001": "from 1 to 1000", "offset=-1": "offset", "depth=x": "depth",
			"sort=name": "choose waiting", "sort=waiting&offset=1": "leave sort out",
		} {
			n.refuses(400, why, "/api/v1/actors?"+query)
		}
	})
}

func TestActorsCanBeSortedByTheirBacklog(t *testing.T) {
	inCluster(t, func(t *testing.T, nodes []*node) {
		n, gate := nodes[0], make(chan struct{})
		defer close(gate)
		for i := range 5 {
			pid := n.spawn(fmt.Sprint("slow", i), parent{})
			pid.Tell(gate)
			synctest.Wait()
			for range i {
				pid.Tell("wait")
			}
		}
		time.Sleep(3 * time.Second)
		top := get[actorsBody](n, "/api/v1/actors?sort=waiting&limit=2&under=/user")
		require.Equal(t, []string{"/user/slow4", "/user/slow3"}, top.paths())
		require.Equal(t, 6, top.Total)
		require.Equal(t, actorBody{Path: "/user/slow4", Depth: 1, Waiting: 4, OldestSeconds: 3, Busy: true}, top.Actors[0])
		n.refuses(504, "the actor is busy, and 4 messages wait", "/api/v1/actors/user/slow4")
	})
}

func TestInspectingAnActorReturnsItsStateOrWhyItCannotBeShown(t *testing.T) {
	type inspection struct {
		actorBody
		Type                                            string
		Stashed, Timers, Watching, Watchers, Behaviours int
		State                                           any
		StateError                                      string
	}
	inCluster(t, func(t *testing.T, nodes []*node) {
		n := nodes[0]
		n.spawn("shop", parent{children: []string{"c%2Fd"}, state: map[string]int{"open": 3}})
		n.spawn("odd", parent{state: func() {}})
		n.spawn("bad", parent{state: errors.New("oh no")})
		n.spawn("big", parent{state: strings.Repeat("x", 1<<20)})
		synctest.Wait()
		shop := get[inspection](n, "/api/v1/actors/user/shop")
		require.Equal(t, "*management_test.parent", shop.Type)
		require.Equal(t, map[string]any{"open": 3.0}, shop.State)
		require.Equal(t, "/user/shop/c%2Fd", get[inspection](n, "/api/v1/actors/user/shop/c%252Fd").Path)
		for name, why := range map[string]string{"odd": "unsupported type", "bad": "oh no", "big": "more than 1048576"} {
			got := get[inspection](n, "/api/v1/actors/user/"+name)
			require.Nil(t, got.State)
			require.Contains(t, got.StateError, why)
		}
		n.refuses(404, "/user/nobody", "/api/v1/actors/user/nobody")
	})
}

func TestDeadLettersAreListedNewestFirstAndAFloodIsRateLimited(t *testing.T) {
	type body struct {
		Counts  map[string]uint64
		Towards map[string]map[string]uint64
		Letters []struct {
			Time                      time.Time
			Reason, Message, To, From string
		}
		Skipped uint64
	}
	inCluster(t, func(t *testing.T, nodes []*node) {
		n := nodes[0]
		require.NotNil(t, get[body](n, "/api/v1/dead-letters").Letters)
		before := get[body](n, "/api/v1/dead-letters").Counts["actor stopped"]
		gone := n.sys.RefAt("", "/user/gone")
		for range 1050 / 50 {
			for range 50 {
				gone.Tell("hello")
			}
			time.Sleep(time.Second)
		}
		gone.Tell(3)
		n.sys.RefAt("", "/user/"+strings.Repeat("x", 2000)).Tell(nil)
		got := get[body](n, "/api/v1/dead-letters?limit=1000")
		require.Len(t, got.Letters, 1000)
		require.Equal(t, before+1051, got.Counts["actor stopped"])
		require.Equal(t, "nil", got.Letters[0].Message)
		require.Less(t, len(got.Letters[0].To), 1100)
		require.Equal(t, "int", got.Letters[1].Message)
		require.Equal(t, "actor stopped", got.Letters[1].Reason)
		require.Contains(t, got.Letters[1].To, "/user/gone")
		require.Equal(t, time.Now().UTC(), got.Letters[1].Time)
		require.Equal(t, "string", got.Letters[999].Message)
		require.Len(t, get[body](n, "/api/v1/dead-letters?limit=7").Letters, 7)

		time.Sleep(time.Second)
		for range 1000 {
			gone.Tell(true)
		}
		got = get[body](n, "/api/v1/dead-letters?limit=1000")
		require.Equal(t, "bool", got.Letters[99].Message)
		require.Equal(t, "nil", got.Letters[100].Message, "a flood doesn't displace the others")
		require.EqualValues(t, 900, got.Skipped)
		n.refuses(400, "limit", "/api/v1/dead-letters?limit=0")
	})
}

func TestDeadLettersDescribeAsksInWordsAndKeepTheirRefs(t *testing.T) {
	inCluster(t, func(t *testing.T, nodes []*node) {
		n := nodes[0]
		askers := make(chan actor.PID, 1)
		silent, err := n.sys.Spawn("silent", func() actor.Actor {
			return actor.Func(func(ctx *actor.Context) { askers <- ctx.Sender() })
		})
		require.NoError(t, err)
		_, err = actor.AskAs[int](t.Context(), silent, any("question"))
		require.ErrorIs(t, err, actor.ErrTimeout)
		asker := <-askers
		latest := func() map[string]any {
			return get[map[string]any](n, "/api/v1/dead-letters")["letters"].([]any)[0].(map[string]any)
		}

		asker.Tell(7)
		late := latest()
		require.Equal(t, "an ask on a:1 that has ended", late["toDescription"])
		require.Equal(t, asker.String(), late["to"], "scripts may parse the ref")
		require.NotContains(t, late, "fromDescription")

		_, err = actor.AskAs[int](t.Context(), n.sys.RefAt("", "/user/gone"), any("question"))
		require.ErrorIs(t, err, actor.ErrDeadLetter)
		undelivered := latest()
		require.Equal(t, "an ask on a:1", undelivered["fromDescription"])
		require.Contains(t, undelivered["from"], "/temp/")
		require.NotContains(t, undelivered, "toDescription", "an actor's ref needs no description")
	})
}

func TestShardEndpointsAgreeOnEntityCountsAndLocateAnEntity(t *testing.T) {
	inCluster(t, func(t *testing.T, nodes []*node) {
		for i := range 20 {
			_, err := actor.Ask(t.Context(), nodes[0].carts.Ref(fmt.Sprint("c/", i)), add{})
			require.NoError(t, err)
		}
		synctest.Wait() // an entity can answer before its shard has finished the turn that started it
		local := 0
		for _, n := range nodes {
			require.Equal(t, map[string][]string{"entityTypeKeys": {"cart"}}, get[map[string][]string](n, "/cluster/shards"))
			for _, s := range get[struct {
				Regions []struct {
					ShardID     string
					NumEntities int
				}
			}](n, "/cluster/shards/cart").Regions {
				local += s.NumEntities
			}
		}
		require.Equal(t, 20, local)
		type host struct {
			Node     string
			Shards   []int
			Entities *int
			PerShard []int
			Why      []string
		}
		all := get[struct {
			Type, Coordinator string
			Active            bool
			Nodes             []host
		}](nodes[1], "/api/v1/shards/cart")
		require.Equal(t, "a:1", all.Coordinator)
		require.Len(t, all.Nodes, 2)
		require.Equal(t, 20, *all.Nodes[0].Entities+*all.Nodes[1].Entities)
		sum := 0
		for _, host := range all.Nodes {
			require.Len(t, host.PerShard, len(host.Shards))
			require.Len(t, host.Why, len(host.Shards))
			for _, n := range host.PerShard {
				sum += n
			}
		}
		require.Equal(t, 20, sum)

		region := get[struct{ Types []map[string]any }](nodes[0], "/api/v1/shards").Types[0]
		require.Equal(t, "cart", region["type"])
		require.EqualValues(t, *all.Nodes[0].Entities, region["entities"])

		place := get[map[string]any](nodes[0], "/api/v1/entities/cart/c%2F7")
		require.Equal(t, "c/7", place["id"])
		require.EqualValues(t, nodes[0].carts.ShardOf("c/7"), place["shard"])
		require.Equal(t, nodes[0].carts.Locate("c/7").Node.Addr, place["node"])
		nodes[0].refuses(400, "want 1 to 170", "/api/v1/entities/cart/"+strings.Repeat("x", 171))
		for _, path := range []string{"/cluster/shards/tea", "/api/v1/shards/tea", "/api/v1/entities/tea/7"} {
			nodes[0].refuses(404, "[tea] not found", path)
		}
	})
}

func TestAssociationsListThePeerWithItsUIDAndSentCount(t *testing.T) {
	inCluster(t, func(t *testing.T, nodes []*node) {
		nodes[0].sys.RefAt("b:1", "/user/nobody").Tell(add{})
		synctest.Wait()
		all := get[struct{ Associations []map[string]any }](nodes[0], "/api/v1/associations").Associations
		require.Len(t, all, 1)
		require.Equal(t, "b:1", all[0]["node"])
		require.Equal(t, fmt.Sprint(nodes[1].sys.UID()), all[0]["uid"])
		require.Positive(t, all[0]["sent"])
	})
}

func TestConfigurationHidesSecrets(t *testing.T) {
	inCluster(t, func(t *testing.T, nodes []*node) {
		_, err := singleton.Start(nodes[1].cl, singleton.Config[add]{Name: "clock", New: func() actor.Receiver[add] { return &counter{} }})
		require.NoError(t, err)
		w := nodes[1].answer("GET", "/api/v1/config", nil)
		require.NotContains(t, w.Body.String(), secret)
		require.NotContains(t, w.Body.String(), token)
		got := get[struct{ Settings map[string]string }](nodes[1], "/api/v1/config").Settings
		for name, want := range map[string]string{
			"cluster.name": "shop", "cluster.listen": "b:1", "cluster.seeds": "a:1", "cluster.heartbeat.every": "500ms",
			"cluster.remote.secrets[0]": "***", "cluster.remote.frameMax": "262144", "cluster.membership.gossipEvery": "500ms",
			"management.token": "***", "management.listen": "127.0.0.1:8558", "management.checkTimeout": "1s",
			"sharding.cart.shards": "8", "sharding.cart.passivateAfter": "2m0s", "sharding.cart.placement": "core.LeastShards",
			"singletons.clock.stopTimeout": "8s", "singletons.clock.bufferMax": "1000",
		} {
			require.Equal(t, want, got[name], name)
		}
		require.Contains(t, got["cluster.downing"], "keep-majority")
	})
}
