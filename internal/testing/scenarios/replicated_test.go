package scenarios_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/testing/short"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/replicated"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/testkit/simtest"
)

// A guestbook is a replicated entity that collects signatures. Each signature is unique, and names
// those that its replica knew, so that every other replica can check the causal order.
type (
	signBook struct {
		actor.Returns[int]
		Name string
	}
	bookSigned struct {
		Name  string
		Knows []string
	}
	guestbook struct {
		persistence.Effects[[]string, bookSigned]
		fail func(format string, args ...any)
	}
)

func (g guestbook) Decide(names []string, command any) persistence.Effect[[]string, bookSigned] {
	if c, ok := command.(signBook); ok {
		return persistence.Reply(g.Persist(bookSigned{c.Name, names}), c, len(names)+1)
	}
	return g.Unhandled()
}

func (g guestbook) Evolve(names []string, e bookSigned, _ replicated.Origin) []string {
	if slices.Contains(names, e.Name) {
		g.fail("%s is applied twice", e.Name)
	}
	for _, cause := range e.Knows {
		if !slices.Contains(names, cause) {
			g.fail("%s is applied before its cause %s", e.Name, cause)
		}
	}
	return append(slices.Clone(names), e.Name)
}

// guestbooks is a fixture with two or three distant zones of three nodes each. The zones share the
// world's database, under persistence ids that end with the zone's name.
type guestbooks struct {
	w     *simtest.World
	names []string
	zones map[string][]*simtest.Node
	books map[bookHost]*sharding.Sharding[any]
	// journal is the suffix of each zone's persistence ids. A zone loses its events when it changes.
	journal map[string]string
	acked   map[string][]string // acknowledged signatures by book
	signed  int
	decoder codec.Scope
}

// bookHost is one process of a node.
type bookHost struct {
	node    string
	process int
}

func registerGuestbook(r *codec.Registry) error {
	return errors.Join(replicated.Register(r), codec.Register[signBook](r, "book.Sign.v1"), codec.Register[bookSigned](r, "book.Signed.v1"))
}

func newGuestbooks(w *simtest.World, names ...string) *guestbooks {
	g := &guestbooks{
		w: w, names: names, zones: map[string][]*simtest.Node{}, books: map[bookHost]*sharding.Sharding[any]{},
		journal: map[string]string{}, acked: map[string][]string{}, decoder: codec.Scope{Registry: codec.NewRegistry()},
	}
	require.NoError(w.T(), registerGuestbook(g.decoder.Registry))
	for _, zone := range names {
		others := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return name == zone })
		program := simtest.Clustered{
			Seeds: []string{zone + "1", zone + "2", zone + "3"},
			Adjust: func(_ *simtest.Node, cfg *cluster.Config) {
				cfg.Zone = zone
				for _, other := range others {
					cfg.OtherZones = append(cfg.OtherZones, other+"1:2551", other+"2:2551")
				}
			},
			Open: func(n *simtest.Node, cl *cluster.Cluster) error { return g.open(zone, others, n, cl) },
		}
		g.journal[zone] = "@" + zone
		for _, name := range program.Seeds {
			g.zones[zone] = append(g.zones[zone], w.Node(name, program))
		}
	}
	for _, zone := range names {
		w.Distance(g.zones[zone], g.outside(zone), 40*time.Millisecond)
	}
	g.awaitZones()
	w.Run(5 * time.Second)
	return g
}

func (g *guestbooks) open(zone string, others []string, n *simtest.Node, cl *cluster.Cluster) (err error) {
	if err := registerGuestbook(n.System().Registry()); err != nil {
		return err
	}
	var books *sharding.Sharding[any]
	suffix := g.journal[zone]
	books, err = sharding.Start(cl, sharding.Config[any]{Name: "book", Shards: 6, PassivateAfter: 15 * time.Second, New: func(e *sharding.Entity) actor.Receiver[any] {
		return replicated.New(guestbook{fail: g.w.Failf}, replicated.Config[[]string, any]{
			Replica: zone, Others: others,
			Ref:   func(other string) actor.Ref[any] { return books.RefIn(other, e.ID()) },
			Store: persistence.Config[replicated.State[[]string]]{ID: "book/" + e.ID() + suffix, Journal: n.Store(), Epoch: e.Epoch()},
		})
	}})
	g.books[bookHost{n.Name(), n.Process()}] = books
	return err
}

func (g *guestbooks) outside(zone string) (nodes []*simtest.Node) {
	for _, other := range g.names {
		if other != zone {
			nodes = append(nodes, g.zones[other]...)
		}
	}
	return nodes
}

func (g *guestbooks) awaitZones() {
	for _, zone := range g.names {
		g.w.Until("zone "+zone+" is whole", 3*time.Minute, g.w.AllUp(g.zones[zone]...))
	}
}

// sign sends a new signature to a book through n, and doesn't wait for the answer.
func (g *guestbooks) sign(n *simtest.Node, book string) {
	books := g.books[bookHost{n.Name(), n.Process()}]
	if !n.Alive() || books == nil {
		return
	}
	g.signed++
	name := fmt.Sprint(n.Name(), "-", g.signed)
	n.Go(func() {
		_, err := actor.Ask(context.Background(), books.Ref(book), signBook{Name: name})
		switch {
		case err == nil:
			g.acked[book] = append(g.acked[book], name)
		case errors.Is(err, replicated.ErrDiverged):
			g.w.Failf("%s: %v", name, err)
		}
	})
}

// signFor signs books in all zones for the duration d. Most books are used only during one call, so
// that nothing but the replication starts them again.
func (g *guestbooks) signFor(d time.Duration, round int) {
	r, nodes := g.w.Rand("signatures"), g.w.Nodes()
	for range d / time.Second {
		book := "popular"
		if r.IntN(4) > 0 {
			book = fmt.Sprint(round, "-", r.IntN(5))
		}
		g.sign(nodes[r.IntN(len(nodes))], book)
		g.w.Run(time.Second)
	}
}

// restart stops all nodes of a zone at once, calls meanwhile, and starts them again.
func (g *guestbooks) restart(zone string, meanwhile func()) {
	for _, n := range g.zones[zone] {
		g.w.Crash(n)
	}
	meanwhile()
	for _, n := range g.zones[zone] {
		g.w.Restart(n)
	}
}

// converged is the condition that the journals of all zones hold the same signatures, including all
// acknowledged ones, and that no backlog remains. It reads the database, and so starts no entity.
func (g *guestbooks) converged() string {
	stored, books, records := map[string][]string{}, maps.Clone(g.acked), 0
	for e, err := range g.w.Stored().Events(context.Background(), persistence.Filter{}, persistence.Offset{}) {
		require.NoError(g.w.T(), err)
		id, isBook := strings.CutPrefix(e.PersistenceID, "book/")
		if !isBook {
			records++
			continue
		}
		values, err := (*persistence.Adapters)(nil).Decode(g.decoder, e.Event)
		require.NoError(g.w.T(), err)
		book, _, _ := strings.Cut(id, "@")
		stored[id], books[book] = append(stored[id], values[0].(replicated.Entry).Event.(bookSigned).Name), g.acked[book]
	}
	for _, book := range slices.Sorted(maps.Keys(books)) {
		first := slices.Sorted(slices.Values(stored[book+g.journal[g.names[0]]]))
		for _, zone := range g.names {
			names := slices.Sorted(slices.Values(stored[book+g.journal[zone]]))
			if i := slices.IndexFunc(g.acked[book], func(name string) bool { return !slices.Contains(names, name) }); i >= 0 {
				return fmt.Sprintf("book %s in %s lacks the acknowledged %s", book, zone, g.acked[book][i])
			}
			if !slices.Equal(names, first) {
				return fmt.Sprintf("book %s has %v in %s, but %v in %s", book, names, zone, first, g.names[0])
			}
		}
	}
	if records > 0 {
		return fmt.Sprintf("%d records remain in the backlogs", records)
	}
	return ""
}

// awaitConvergence checks only every few seconds, because each check reads the whole database.
func (g *guestbooks) awaitConvergence() {
	for end := g.w.Elapsed() + 12*time.Minute; g.converged() != "" && g.w.Elapsed() < end; {
		g.w.Run(5 * time.Second)
	}
	require.Empty(g.w.T(), g.converged())
}

// Books are signed in all zones while a zone is cut off, and its nodes are paused, crash, or are
// replaced. Afterwards all zones have all signatures, although nobody addresses the books again.
func TestReplicatedEntitiesConvergeWithoutBeingAddressed(t *testing.T) {
	short.Skip(t, "it is a long simulation")
	simtest.Run(t, 2, func(w *simtest.World) {
		r := w.Rand("schedule")
		g := newGuestbooks(w, []string{"eu", "us", "ap"}[:2+r.IntN(2)]...)
		for round := range 2 {
			zone := g.names[r.IntN(len(g.names))]
			nodes := g.zones[zone]
			if round == 1 || r.IntN(2) == 0 {
				w.Partition(nodes, g.outside(zone))
			}
			g.signFor(time.Duration(5+r.IntN(15))*time.Second, round)
			victim := nodes[r.IntN(len(nodes))]
			switch r.IntN(4) {
			case 0:
				w.Pause(victim, time.Duration(1+r.IntN(20))*time.Second)
				g.signFor(22*time.Second, round)
			case 1:
				w.Crash(victim)
				g.signFor(15*time.Second, round)
				w.Restart(victim)
			case 2:
				g.restart(zone, func() { g.signFor(time.Duration(r.IntN(15))*time.Second, round) })
			case 3: // a rolling update
				for _, n := range nodes {
					stopped := w.Stop(n)
					g.signFor(2*time.Second, round)
					w.Until("the node has stopped", 2*time.Minute, stopped)
					w.Restart(n)
					w.Until("its successor has joined", time.Minute, w.AllUp(nodes...))
				}
			}
			g.awaitZones()
			w.Run(time.Duration(r.IntN(50)) * time.Second) // often enough for the books to be passivated
			w.Heal()
		}
		g.awaitConvergence()
		w.Sometimes("a signature was acknowledged", len(g.acked))
	})
}

// The same holds under random faults of nodes, links and the database.
func TestReplicatedEntitiesSurviveChaos(t *testing.T) {
	short.Skip(t, "it is a campaign with random faults")
	simtest.Run(t, 1, func(w *simtest.World) {
		w.SetSwarm(simtest.DrawSwarm(w.Rand("swarm")))
		g, r, nodes := newGuestbooks(w, "eu", "us"), w.Rand("signatures"), w.Nodes()
		for round := range 3 {
			for range 10 {
				g.sign(nodes[r.IntN(len(nodes))], fmt.Sprint(round, "-", r.IntN(4)))
			}
			w.Chaos(15*time.Second, nodes...)
		}
		g.awaitZones()
		g.awaitConvergence()
		w.Sometimes("a signature was acknowledged", len(g.acked))
	})
}

// A zone returns without its events, and its books are signed again before anything has read them.
func TestReplicatedEntitiesRecoverALostJournal(t *testing.T) {
	short.Skip(t, "it is a long simulation")
	simtest.Run(t, 1, func(w *simtest.World) {
		g, r := newGuestbooks(w, "eu", "us"), w.Rand("schedule")
		g.signFor(15*time.Second, 0)
		g.awaitConvergence()
		g.restart("eu", func() {
			g.journal["eu"] = "@eu-new"
			w.Run(time.Duration(r.IntN(20)) * time.Second)
		})
		g.awaitZones()
		w.Run(time.Duration(2+r.IntN(10)) * time.Second) // the zone needs a moment to learn of the other one
		for _, book := range slices.Sorted(maps.Keys(g.acked)) {
			g.sign(g.zones["eu"][r.IntN(3)], book)
		}
		w.Run(10 * time.Second)
		g.awaitConvergence()
	})
}
