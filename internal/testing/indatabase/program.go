package indatabase

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/handoff"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/projection"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/testkit/memnet"
)

// patience only guards against hangs.
const patience = 2 * time.Minute

// basket is the state of the entities of the type "basket".
type basket struct{ Items []string }

// edit is their only message. Its zero value reads the items.
type edit struct {
	actor.MessageOf[edit]
	actor.Returns[basket]
	Delete bool   // deletes the state first
	Add    string // an item to add
	Key    string // the command's id, for a durable state
	Tag    string // the tag of the change, for a durable state
}

func (e edit) CommandID() persistence.CommandID { return persistence.CommandID{Key: e.Key} }

// basketActor is the ordinary entity.
type basketActor struct{ state basket }

func (a *basketActor) WarmState() handoff.State { return handoff.Of(&a.state) }

func (a *basketActor) Receive(ctx *actor.Context, e edit) {
	if e.Delete {
		sharding.Delete(ctx)
	}
	if e.Add != "" {
		a.state.Items = append(a.state.Items, e.Add)
	}
	actor.Reply(ctx, e, basket{slices.Clone(a.state.Items)})
}

// durableBasket is the same entity as a durable state.
type durableBasket struct {
	persistence.StateEffects[basket]
}

func (d durableBasket) Decide(b basket, e edit) persistence.Effect[basket, basket] {
	if e.Add == "" {
		return persistence.Reply(d.None(), e, b)
	}
	next := basket{append(slices.Clone(b.Items), e.Add)}
	effect := d.Persist(next)
	if e.Tag != "" {
		effect = effect.Tag(e.Tag)
	}
	return persistence.Reply(effect, e, next)
}

// itemAdded is the event of basketEvents, which is the same entity with event sourcing.
type (
	itemAdded    struct{ Item string }
	basketEvents struct {
		persistence.Effects[basket, itemAdded]
	}
)

func (d basketEvents) Decide(_ basket, e edit) persistence.Effect[basket, itemAdded] {
	return persistence.Reply(d.Persist(itemAdded{e.Add}), e, basket{})
}

func (basketEvents) Evolve(b basket, e itemAdded) basket { return basket{append(b.Items, e.Item)} }

// release is the setup of one version of the program.
type release func(n *troupe.Node) (*troupe.Entities[edit], error)

func register(n *troupe.Node) {
	troupe.MustSucceed(n.Register(troupe.Named[edit]("Edit"), troupe.Named[basket]("Basket"), troupe.Named[itemAdded]("ItemAdded")))
}

func newBasket(*troupe.Entity) actor.Receiver[edit] { return &basketActor{} }

func saved(n *troupe.Node) (*troupe.Entities[edit], error) {
	return troupe.Sharded(n, "basket", newBasket, sharding.Config[edit]{Save: troupe.InDatabase})
}

func durable(n *troupe.Node) (*troupe.Entities[edit], error) {
	return troupe.DurableState(n, "basket", durableBasket{})
}

func eventSourced(n *troupe.Node) (*troupe.Entities[edit], error) {
	return troupe.EventSourced(n, "basket", basketEvents{})
}

// shop runs releases one after the other on one store, each as a cluster of one node.
type shop struct {
	t       testing.TB
	store   persistence.Store
	offsets projection.Memory
	sys     *actor.System // the system of the running release, or nil
	node    *troupe.Node
	baskets *troupe.Entities[edit]
	created int64 // stamp of the latest cluster; the next one needs a later stamp
}

func newShop(t *testing.T, store persistence.Store) *shop {
	s := &shop{t: t, store: store}
	t.Cleanup(s.stop)
	return s
}

func (s *shop) stop() {
	if s.sys != nil {
		require.NoError(s.t, s.sys.Stop(context.Background()))
	}
	s.sys = nil
}

// try replaces the running release by r, and returns the error of its setup.
func (s *shop) try(r release) (err error) {
	s.stop()
	s.sys, err = actor.NewSystem("shop", actor.Config{Logger: zerolog.Nop()})
	require.NoError(s.t, err)
	cfg := cluster.Config{Listen: "shop:2551", JoinLater: true}
	cfg.Remote.Transport, cfg.Membership.CreatedAfter = memnet.New().Node(cfg.Listen), s.created
	cl, err := cluster.Open(s.sys, cfg)
	require.NoError(s.t, err)
	s.node, err = troupe.Attach(cl, troupe.Backend{Store: s.store, Offsets: &s.offsets}, troupe.Settings{}, func(n *troupe.Node) (err error) {
		register(n)
		s.baskets, err = r(n)
		return err
	})
	if err != nil {
		return err
	}
	require.NoError(s.t, cl.Join(cl.Self().Addr))
	s.await("the node is up", cl.Up().IsOpen)
	s.created = cl.State().Created
	return nil
}

func (s *shop) run(r release) {
	s.t.Helper()
	require.NoError(s.t, s.try(r))
}

func (s *shop) await(what string, condition func() bool) {
	s.t.Helper()
	require.Eventually(s.t, condition, patience, 20*time.Millisecond, what)
}

func (s *shop) ask(id string, e edit) (basket, error) {
	ctx, cancel := context.WithTimeout(s.t.Context(), patience)
	defer cancel()
	return actor.Ask(ctx, s.baskets.Ref(id), e)
}

// edit sends e, which must succeed, and returns the items.
func (s *shop) edit(id string, e edit) []string {
	s.t.Helper()
	b, err := s.ask(id, e)
	require.NoError(s.t, err)
	return b.Items
}

// stored returns what the journal has of an entity.
func (s *shop) stored(id string) (events []persistence.Event) {
	for e, err := range s.store.Replay(context.Background(), "basket/"+id, 1, persistence.SeqMax) {
		if err != nil { // a deletion has overtaken the replay
			require.ErrorIs(s.t, err, persistence.ErrCorrupt)
			return s.stored(id)
		}
		events = append(events, e)
	}
	return events
}
