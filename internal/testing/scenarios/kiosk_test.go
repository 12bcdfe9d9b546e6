package scenarios_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/projection"
	"github.com/troupe-go/troupe/saga"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/singleton"
	"github.com/troupe-go/troupe/testkit/simtest"
)

// flaw is a mistake that a user might make in the kiosk.
type flaw int

const (
	flawless        flaw = iota
	keyPerAttempt        // each attempt to charge has a new idempotency key
	noCompensation       // a failed checkout keeps its reservation
	countsRepeats        // the projection isn't idempotent
	noDeduplication      // a shelf applies a repeated request again
)

// kiosk is a small service as users write it: shelves are event-sourced entities, a checkout is a saga that
// reserves an item and charges a card, and a projection counts the events of each shelf.
type kiosk struct {
	w        *simtest.World
	flaw     flaw
	payments *simtest.Service[charge, bool]
	ledger   *paymentLedger
	counted  map[string]uint64 // the table that the projection fills
	nodes    map[*simtest.Node]*kioskNode
}

type kioskNode struct {
	shelves   *sharding.Sharding[adjust]
	checkouts *saga.Sagas[purchase]
}

type (
	// adjust changes the number of items that are taken from a shelf, and is answered with the new number.
	adjust struct {
		actor.Returns[int]
		Shelf, Key string
		By         int
	}
	adjusted struct {
		Key string
		By  int
	}
	shelfState struct {
		Taken   int
		Answers map[string]int // keyed by idempotency key
	}
	purchase struct {
		Shelf string
		Price int
	}
	charge struct {
		Order, Key string
		Price      int
	}
)

type shelving struct {
	persistence.Effects[shelfState, adjusted]
	flaw flaw
}

func (b shelving) Decide(s shelfState, a adjust) persistence.Effect[shelfState, adjusted] {
	answer := func(s shelfState) int { return s.Answers[a.Key] }
	if _, seen := s.Answers[a.Key]; seen && b.flaw != noDeduplication {
		return persistence.ReplyWith(b.None(), a, answer)
	}
	return persistence.ReplyWith(b.Persist(adjusted{a.Key, a.By}), a, answer)
}

func (shelving) Evolve(s shelfState, e adjusted) shelfState {
	if s.Answers == nil {
		s.Answers = map[string]int{}
	}
	s.Taken += e.By
	s.Answers[e.Key] = s.Taken
	return s
}

// paymentLedger is the state of the payment provider, and checks it.
type paymentLedger struct {
	keys    map[string]bool // idempotency keys of the handled requests
	charges map[string]int  // keyed by order
	err     error
}

// charge handles a request. It declines prices above 90.
func (l *paymentLedger) charge(c charge) (approved bool, err error) {
	if c.Price <= 90 && !l.keys[c.Key] {
		l.keys[c.Key] = true
		l.charges[c.Order]++
		if l.charges[c.Order] > 1 && l.err == nil {
			l.err = &simtest.Violation{About: []string{c.Order}, Text: c.Order + " was charged twice"}
		}
	}
	return c.Price <= 90, nil
}

func (l *paymentLedger) Name() string { return "one charge for each order" }

// Check runs after every event, so it only returns what charge has found.
func (l *paymentLedger) Check(*simtest.World) error { return l.err }

// CheckEnd runs when the script has returned, and may read the whole database.
func (l *paymentLedger) CheckEnd(w *simtest.World) error {
	for _, order := range slices.Sorted(maps.Keys(l.charges)) {
		if events, err := w.Stored().HighestSeq(context.Background(), "saga-checkout/"+order); err != nil || events == 0 {
			return errors.Join(err, fmt.Errorf("%s was charged, but has no checkout", order))
		}
	}
	return nil
}

func newKiosk(w *simtest.World, f flaw) *kiosk {
	k := &kiosk{w: w, flaw: f, counted: map[string]uint64{}, nodes: map[*simtest.Node]*kioskNode{}}
	k.ledger = &paymentLedger{keys: map[string]bool{}, charges: map[string]int{}}
	k.payments = simtest.NewService(w, "payments", k.ledger.charge)
	w.Watch(k.ledger)
	return k
}

// startShelves is the program of a node that has only shelves.
func (k *kiosk) startShelves(n *simtest.Node, cl *cluster.Cluster) error {
	reg, store := n.System().Registry(), n.Store()
	err := errors.Join(codec.Register[adjust](reg, "kiosk.Adjust.v1"), codec.Register[adjusted](reg, "kiosk.Adjusted.v1"))
	if err != nil {
		return err
	}
	shelves, err := sharding.Start(cl, sharding.Config[adjust]{Name: "shelf", New: func(e *sharding.Entity) actor.Receiver[adjust] {
		return persistence.New(shelving{flaw: k.flaw}, persistence.Config[shelfState]{ID: "shelf/" + e.ID(), Journal: store, Epoch: e.Epoch()})
	}})
	k.nodes[n] = &kioskNode{shelves: shelves}
	return err
}

// start is the program of a node.
func (k *kiosk) start(n *simtest.Node, cl *cluster.Cluster) error {
	err := errors.Join(k.startShelves(n, cl), projection.Register(n.System().Registry()))
	if err != nil {
		return err
	}
	store, own := n.Store(), k.nodes[n]
	own.checkouts, err = saga.Start(cl, saga.Config[purchase]{
		Name: "checkout", Journal: store, Reminders: store.Reminders(), Steps: k.steps(own), Sharding: sharding.Config[any]{Shards: 8},
	})
	if err != nil {
		return err
	}
	_, err = singleton.Start(cl, singleton.Config[projection.Command]{Name: "counts", NewWithEpoch: func(epoch actor.Epoch) actor.Receiver[projection.Command] {
		return projection.New(projection.Config{
			Name: "counts", Journal: store, Filter: persistence.Filter{Kind: "shelf"}, Epoch: epoch,
			Target: projection.AtLeastOnce(store.Offsets(), k.count),
		})
	}})
	return err
}

func (k *kiosk) steps(own *kioskNode) []saga.Step[purchase] {
	take := func(by int) func(context.Context, saga.Call, *purchase) error {
		return func(ctx context.Context, call saga.Call, p *purchase) error {
			_, err := actor.Ask(ctx, own.shelves.Ref(p.Shelf), adjust{Shelf: p.Shelf, Key: call.Key, By: by})
			return err
		}
	}
	patient := saga.Retry{Attempts: 100, Backoff: actor.Backoff{Max: 5 * time.Second}}
	reserve := saga.Step[purchase]{Name: "reserve", Do: take(1), Compensate: take(-1), Retry: patient, Timeout: 5 * time.Second}
	if k.flaw == noCompensation {
		reserve.Compensate = nil
	}
	pay := func(ctx context.Context, call saga.Call, p *purchase) error {
		if k.flaw == keyPerAttempt {
			call.Key += fmt.Sprint("/", call.Attempt)
		}
		approved, err := k.payments.Call(ctx, charge{Order: call.ID, Key: call.Key, Price: p.Price})
		if err == nil && !approved {
			return saga.Permanent(errors.New("card declined"))
		}
		return err
	}
	return []saga.Step[purchase]{reserve, {Name: "charge", Do: pay, Retry: patient}}
}

func (k *kiosk) count(_ context.Context, events []projection.Event) error {
	for _, e := range events {
		if e.Seq > k.counted[e.PersistenceID] || k.flaw == countsRepeats {
			k.counted[e.PersistenceID]++
		}
	}
	return nil
}

func (k *kiosk) adjust(ctx context.Context, n *simtest.Node, a adjust) (int, error) {
	return actor.Ask(ctx, k.nodes[n].shelves.Ref(a.Shelf), a)
}

// checkout is a request of a customer.
type checkout struct {
	Order string
	purchase
}

func (k *kiosk) begin(ctx context.Context, n *simtest.Node, c checkout) (string, error) {
	if err := k.nodes[n].checkouts.Begin(ctx, c.Order, c.purchase); err != nil {
		return "", err
	}
	return "accepted", nil
}

func drawn(w *simtest.World) simtest.Swarm { return simtest.DrawSwarm(w.Rand("swarm")) }

// shopping returns a script in which customers check out during faults.
func shopping(f flaw, d time.Duration, swarm func(w *simtest.World) simtest.Swarm) func(w *simtest.World) {
	return func(w *simtest.World) {
		k := newKiosk(w, f)
		nodes := w.Fleet(3, simtest.Clustered{Adjust: keepsRoll, Then: k.start})
		w.Until("all up", time.Minute, w.AllUp(nodes...))
		w.SetSwarm(swarm(w))
		var orders []checkout
		done := w.Load(simtest.Load{Rate: 5, For: d}, func(c *simtest.Client) {
			order := checkout{fmt.Sprint("order-", c.Number()), purchase{fmt.Sprint("shelf-", c.Rand().IntN(10)), 1 + c.Rand().IntN(100)}}
			orders = append(orders, order)
			_, _ = simtest.Call(c, order, k.begin)
		})
		w.Chaos(d)
		w.Until("the customers have left", time.Minute, done)
		w.Until("all up again", 3*time.Minute, w.AllUp(nodes...))
		k.audit(orders)
	}
}

// audit waits for the checkouts and the projection, and compares their results with the journal.
func (k *kiosk) audit(orders []checkout) {
	w, c := k.w, k.w.Client()
	c.Attempts, c.Timeout = 20, 30*time.Second
	for _, o := range orders {
		_, err := simtest.Call(c, o.Order, func(ctx context.Context, n *simtest.Node, order string) (saga.Status, error) {
			_, err := k.nodes[n].checkouts.Wait(ctx, order)
			if errors.Is(err, saga.ErrCompensated) {
				return saga.Compensated, nil
			}
			if errors.Is(err, saga.ErrNotFound) {
				return "", nil
			}
			return saga.Completed, err
		})
		require.NoError(w.T(), err, o.Order)
	}
	held, stored := map[string]int{}, map[string]uint64{}
	reg := codec.NewRegistry()
	require.NoError(w.T(), codec.Register[adjusted](reg, "kiosk.Adjusted.v1"))
	for e, err := range w.Stored().Events(context.Background(), persistence.Filter{Kind: "shelf"}, persistence.Offset{}) {
		require.NoError(w.T(), err)
		v, err := reg.Decode(codec.Scope{Registry: reg}, e.Name, e.Payload)
		require.NoError(w.T(), err)
		held[strings.Split(v.(adjusted).Key, "/")[1]] += v.(adjusted).By
		stored[e.PersistenceID]++
	}
	for _, o := range orders {
		require.Equal(w.T(), k.ledger.charges[o.Order], held[o.Order], "%s must hold one item for each charge", o.Order)
	}
	for _, id := range slices.Sorted(maps.Keys(stored)) {
		w.Until("the projection has caught up", 3*time.Minute, simtest.That(func() bool { return k.counted[id] >= stored[id] }))
	}
	w.Run(5 * time.Second)
	for _, id := range slices.Sorted(maps.Keys(stored)) {
		if k.counted[id] != stored[id] {
			w.T().Errorf("the table counts %d events of %s, the journal has %d", k.counted[id], id, stored[id])
		}
	}
	w.StaysBusy() // reminders and the projection go on polling
}

// restocking returns a script in which clients adjust shelves, and a history checks the answers.
func restocking(f flaw, size int, load simtest.Load, faults bool) func(w *simtest.World) {
	return func(w *simtest.World) {
		k := newKiosk(w, f)
		nodes := w.Fleet(size, simtest.Clustered{Then: k.startShelves})
		w.Until("all up", time.Minute, w.AllUp(nodes...))
		if faults {
			w.SetSwarm(simtest.DrawSwarm(w.Rand("swarm")))
		}
		history := simtest.NewHistory(w, simtest.Model[int, adjust, int]{
			Key:  func(a adjust) string { return a.Shelf },
			Step: func(taken int, a adjust) (int, int) { return taken + a.By, taken + a.By },
		})
		done := w.Load(load, func(c *simtest.Client) {
			request := adjust{Shelf: fmt.Sprint("shelf-", c.Rand().IntN(20)), Key: fmt.Sprint("key-", c.Number()), By: 1 + c.Rand().IntN(9)}
			_, _ = history.Call(c, request, k.adjust)
		})
		w.Chaos(load.For)
		w.Until("the clients have finished", time.Minute, done)
		history.Check()
	}
}
