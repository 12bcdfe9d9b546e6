package management_test

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/actor/receptionist"
	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/management"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/pubsub"
	clustered "github.com/troupe-go/troupe/receptionist"
)

const (
	tills  = receptionist.ServiceKey[any]("tills")
	prices = pubsub.Topic[add]("prices")
)

// offer starts the receptionist, with a service and a topic.
func (n *node) offer() {
	n.t.Helper()
	require.NoError(n.t, clustered.Start(n.cl))
	n.offerTill()
}

// offerTill is like offer, for a node that already runs the cluster's receptionist.
func (n *node) offerTill() {
	n.t.Helper()
	till := n.spawn("till", parent{})
	require.NoError(n.t, tills.Register(n.sys, till))
	require.NoError(n.t, prices.Subscribe(n.sys, actor.Narrow[add](till)))
}

func TestServicesAndTopics(t *testing.T) {
	type body struct {
		Services, Topics []struct {
			Key                        string
			Total                      int
			Actors, Subscribers, Nodes []string
		}
		Next string
	}
	inCluster(t, func(t *testing.T, nodes []*node) {
		a := nodes[0]
		require.Empty(t, get[body](a, "/api/v1/services").Services)
		for _, n := range nodes {
			n.offer() // this would fail if the request had started a receptionist
		}
		require.NoError(t, receptionist.ServiceKey[any]("bells").Register(a.sys, a.sys.RefAt("", "/user/till")))
		time.Sleep(5 * time.Second)

		first := get[body](a, "/api/v1/services?limit=1")
		require.Equal(t, "bells interface {}", first.Services[0].Key)
		second := get[body](a, "/api/v1/services?limit=1&after="+strings.ReplaceAll(first.Next, " ", "+"))
		require.Equal(t, "tills interface {}", second.Services[0].Key)
		require.Equal(t, []string{"troupe://shop@a:1/user/till", "troupe://shop@b:1/user/till"}, second.Services[0].Actors)
		require.Equal(t, 2, second.Services[0].Total)
		require.Empty(t, second.Next)

		topic := get[body](a, "/api/v1/topics?node=b:1").Topics
		require.Len(t, topic, 1)
		require.Equal(t, "prices management_test.add", topic[0].Key)
		require.Equal(t, []string{"troupe://shop@b:1/user/till"}, topic[0].Subscribers)
		require.Equal(t, []string{"a:1"}, topic[0].Nodes)
		a.refuses(400, "limit", "/api/v1/topics?limit=101")
	})
}

// unlisted is a journal that can't list its ids, and has a damaged event.
type unlisted struct{ persistence.EventReader }

func (u unlisted) Replay(ctx context.Context, id string, from, to uint64) iter.Seq2[persistence.Event, error] {
	return func(yield func(persistence.Event, error) bool) {
		for e, err := range u.EventReader.Replay(ctx, id, from, to) {
			if e.Seq == 3 {
				yield(persistence.Event{}, errors.New("event 3 is damaged"))
				return
			}
			if !yield(e, err) {
				return
			}
		}
	}
}

type storedEvents struct {
	ID      string
	Highest uint64
	Events  []struct {
		Seq              uint64
		Name, EventError string
		Time             time.Time
		Tags             []string
		Bytes            int
		Event            map[string]any
	}
	Next  uint64
	Error string
}

func (s storedEvents) numbers() (all []uint64) {
	for _, e := range s.Events {
		all = append(all, e.Seq)
	}
	return all
}

func TestStoredEventsAreServedInPagesAndUnreadableOnesAreReported(t *testing.T) {
	journal := persistence.NewMemory()
	inClusterWith(t, management.Config{Token: token, Journal: journal}, func(t *testing.T, nodes []*node) {
		n := nodes[0]
		for seq := range uint64(5) {
			store(t, n, journal, "cart/ada", seq+1, sold{Pens: int(seq)})
		}
		odd := persistence.Event{Seq: 1, Name: "other.Program", Payload: []byte{1, 2}, Time: time.Now()}
		require.NoError(t, journal.Append(t.Context(), "cart/bob", actor.Epoch{}, []persistence.Event{odd}))
		store(t, n, journal, "till", 1, sold{})

		type ids struct {
			IDs  []string
			Next string
		}
		require.Equal(t, ids{[]string{"cart/ada"}, "cart/ada"}, get[ids](n, "/api/v1/persistence?limit=1"))
		require.Equal(t, ids{[]string{"cart/bob"}, ""}, get[ids](n, "/api/v1/persistence?prefix=cart/&after=cart/ada&node=b:1"))

		latest := get[storedEvents](n, "/api/v1/persistence/cart%2Fada?limit=2")
		require.Equal(t, []uint64{4, 5}, latest.numbers())
		require.Equal(t, map[string]any{"Pens": 4.0}, latest.Events[1].Event)
		require.Equal(t, []string{"shop"}, latest.Events[1].Tags)
		first := get[storedEvents](n, "/api/v1/persistence/cart%2Fada?from=1&limit=2&node=b:1")
		require.Equal(t, []uint64{1, 2}, first.numbers())
		require.EqualValues(t, 5, first.Highest)
		require.Equal(t, []uint64{3, 4, 5}, get[storedEvents](n, fmt.Sprint("/api/v1/persistence/cart%2Fada?from=", first.Next)).numbers())

		unknown := get[storedEvents](n, "/api/v1/persistence/cart%2Fbob").Events[0]
		require.Nil(t, unknown.Event)
		require.Contains(t, unknown.EventError, "other.Program")
		require.Equal(t, 2, unknown.Bytes)
		require.Equal(t, time.Now().UTC(), unknown.Time)

		type problems struct {
			Problems []struct {
				ID, Kind, Error, Cure string
				Seq                   uint64
			}
			More bool
		}
		found := get[problems](n, "/api/v1/persistence-problems?prefix=cart/")
		require.Len(t, found.Problems, 1)
		require.Equal(t, "cart/bob", found.Problems[0].ID)
		require.Equal(t, "unregistered", found.Problems[0].Kind)
		require.Contains(t, found.Problems[0].Error, "other.Program")
		require.Empty(t, get[problems](n, "/api/v1/persistence-problems?prefix=till&node=b:1").Problems)

		n.refuses(404, "no events of [cart/eve]", "/api/v1/persistence/cart%2Feve")
		n.refuses(400, "from 1 on", "/api/v1/persistence/cart%2Fada?from=0")
		n.refuses(400, "limit", "/api/v1/persistence?limit=0")

		var err error
		n.handler, err = management.Handler(n.cl, management.Config{Token: token, Journal: unlisted{journal}})
		require.NoError(t, err)
		n.refuses(501, "implements persistence.IDReader", "/api/v1/persistence")
		n.refuses(501, "implements repair.Store", "/api/v1/persistence-problems")
		damaged := get[storedEvents](n, "/api/v1/persistence/cart%2Fada")
		require.Equal(t, []uint64{1, 2}, damaged.numbers())
		require.Equal(t, "event 3 is damaged", damaged.Error)
	})
}

// Events contain users' data, so the token alone isn't enough to read them.
func TestWithoutJournalNoEventsAreShown(t *testing.T) {
	inCluster(t, func(t *testing.T, nodes []*node) {
		for _, path := range []string{"/api/v1/persistence", "/api/v1/persistence/x", "/api/v1/persistence-problems"} {
			nodes[0].refuses(404, "ask a node that has a store", path)
		}
	})
}

func TestLeasesAreListedWithTheirOwnerTokenAndExpiry(t *testing.T) {
	type body struct {
		Leases []struct {
			Name, Token, HeldBy string
			Held                bool
			Until               time.Time
		}
	}
	inCluster(t, func(t *testing.T, nodes []*node) {
		store := lease.NewMemory()
		for _, n := range nodes {
			l, err := lease.New(n.sys, store, lease.Settings{Name: "till", Owner: n.cl.Self().Addr})
			require.NoError(t, err)
			_, err = l.Acquire(t.Context(), nil)
			require.Equal(t, n == nodes[0], err == nil)
		}
		held := get[body](nodes[0], "/api/v1/leases").Leases
		require.Len(t, held, 1)
		require.True(t, held[0].Held)
		require.Equal(t, "1", held[0].Token)
		require.Equal(t, time.Now().UTC().Add(27*time.Second), held[0].Until)
		waiting := get[body](nodes[0], "/api/v1/leases?node=b:1").Leases[0]
		require.False(t, waiting.Held)
		require.Equal(t, "a:1", waiting.HeldBy)
	})
}

func TestAnActorThatAsksItselfIsListedAsAnAskCycle(t *testing.T) {
	inCluster(t, func(t *testing.T, nodes []*node) {
		sys := nodes[0].sys
		narcissus, err := sys.Spawn("narcissus", func() actor.Actor {
			return actor.Func(func(ctx *actor.Context) {
				_, err := actor.AskAs[int](ctx, ctx.Self(), any("who?"))
				ctx.Reply(err.Error())
			})
		})
		require.NoError(t, err)
		_, err = actor.AskAs[string](t.Context(), narcissus, any("look"))
		require.NoError(t, err)
		synctest.Wait()
		all := get[struct {
			AskCycles []struct {
				Time time.Time
				Way  string
			}
		}](nodes[0], "/api/v1/ask-cycles").AskCycles
		require.Len(t, all, 1)
		require.Equal(t, "/user/narcissus → /user/narcissus", all[0].Way)
	})
}

func TestANodeIsDrained(t *testing.T) {
	inClusterWith(t, withWrites, func(t *testing.T, nodes []*node) {
		for i := range 20 {
			_, err := actor.Ask(t.Context(), nodes[0].carts.Ref(fmt.Sprint(i)), add{})
			require.NoError(t, err)
		}
		require.NotEmpty(t, nodes[1].carts.Shards())
		const path = "/api/v1/shards/cart?operation="
		require.Contains(t, put[map[string]string](nodes[0], path+"Drain&node=b:1")["message"], "cart on troupe://shop@b:1")
		time.Sleep(time.Minute)
		require.Empty(t, nodes[1].carts.Shards())
		require.Equal(t, "Drained cart on troupe://shop@b:1", put[map[string]string](nodes[0], path+"drain&node=b:1")["message"])
		require.Regexp(t, `^Draining cart on troupe://shop@a:1, which still hosts \d shards$`, put[map[string]string](nodes[0], path+"drain")["message"])
		require.Equal(t, "Resuming cart on troupe://shop@b:1", put[map[string]string](nodes[0], path+"Resume&node=b:1")["message"])
		time.Sleep(time.Minute)
		require.NotEmpty(t, nodes[1].carts.Shards())
		nodes[0].refusesPut(400, "choose Drain, Resume or Move", path+"Dance")
		nodes[0].refusesPut(404, "[tea] not found", "/api/v1/shards/tea?operation=Drain")
	})
}
