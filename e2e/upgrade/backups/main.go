// Command backups is the service with which two drills check that counters lose no answered increment: one
// for the setting Backups, and one for Save. They build it with the newest release and with the working tree,
// so apart from save.go, it may use only the API of the release.
package main

import (
	"cmp"
	"errors"
	"flag"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/handoff"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/postgres"
	"github.com/troupe-go/troupe/sharding"
)

const (
	serviceName = "backups"
	hostRole    = "host"
	// shards is the number of shards of each entity type.
	shards = 24
	// textBytes is large enough for patches, and for a new host to ask for descriptions before copies.
	textBytes = 64 << 10
	meterName = "meter"
)

type (
	// Increment adds one to a counter, which answers with its new value. The increments of a counter are
	// numbered from 0.
	Increment struct {
		actor.Returns[int]
		Number int
		// Large gives the counter a text of textBytes, of which each increment changes one byte.
		Large bool
	}
	// Read asks for a counter's state.
	Read struct{ actor.Returns[State] }
	// State is the warm state of a counter.
	State struct {
		Value int
		// Applied[n] is how often increment n was applied. The value alone could hide a lost increment behind
		// one that was applied although its ask failed.
		Applied []byte
		Text    []byte
	}
	// Traffic asks a host how many bytes it has sent to the members with the given addresses.
	Traffic struct {
		actor.Returns[uint64]
		To []string
	}
)

// newText returns the text of a large counter before its first increment. Compression can't shorten it.
func newText() []byte {
	text := make([]byte, textBytes)
	_, _ = rand.NewChaCha8([32]byte{}).Read(text) // never fails
	return text
}

// edit changes the byte of the text that belongs to an increment.
func edit(text []byte, number int) { text[number*7919%len(text)]++ }

type counter struct{ state State }

func (c *counter) WarmState() handoff.State { return handoff.Of(&c.state) }

func (c *counter) Receive(ctx *actor.Context, msg any) {
	switch m := msg.(type) {
	case Increment:
		for len(c.state.Applied) <= m.Number {
			c.state.Applied = append(c.state.Applied, 0)
		}
		c.state.Applied[m.Number]++
		c.state.Value++
		if m.Large {
			if len(c.state.Text) == 0 {
				c.state.Text = newText()
			}
			edit(c.state.Text, m.Number)
		}
		actor.Reply(ctx, m, c.state.Value)
	case Read:
		actor.Reply(ctx, m, State{c.state.Value, slices.Clone(c.state.Applied), slices.Clone(c.state.Text)})
	}
}

// meter is the actor that reports the traffic of its node.
type meter struct{ node *troupe.Node }

func (m meter) Receive(ctx *actor.Context, request Traffic) {
	var sent uint64
	for _, peer := range m.node.Cluster().Remote().PeerStats() {
		if slices.Contains(request.To, peer.Addr) {
			sent += peer.SentBytes
		}
	}
	actor.Reply(ctx, request, sent)
}

// service has two types of counters. The test keeps all shards of busy under load, and sends nothing to
// idle for long periods.
type service struct {
	settings
	busy, idle *troupe.Entities[any]
}

// settings are the fields of sharding.Config that the drills vary.
type settings struct {
	backups        int
	save           bool
	passivateAfter time.Duration // 0 means never
}

func main() {
	var s service
	// Neither build sets an AppVersion. Placement would otherwise prefer one version during an update, and
	// the test waits for equal shares, so that states move both ways between the versions.
	troupe.Main(serviceName, troupe.Options{
		Drivers: []persistence.Driver{postgres.Driver{}},
		Flags: func(flags *flag.FlagSet) {
			flags.IntVar(&s.backups, "backups", 1, "`number` of backups")
			flags.BoolVar(&s.save, "save", false, "save the counters in the database")
			flags.DurationVar(&s.passivateAfter, "passivate-after", 0, "idle `time` after which a counter stops (default never)")
		},
	}, s.setup)
}

func (s *service) setup(n *troupe.Node) error {
	// A new host receives all its shards at once, which keeps the test short.
	cfg := sharding.Config[any]{
		Role: hostRole, Shards: shards, RebalanceEvery: time.Second, Placement: sharding.LeastShards{Relative: 1},
		Backups: s.backups, PassivateAfter: cmp.Or(s.passivateAfter, -1),
	}
	if s.save {
		saveInDatabase(&cfg)
	}
	newCounter := func(*troupe.Entity) actor.Receiver[any] { return &counter{} }
	errTypes := n.Register(troupe.Named[Increment]("backups.Increment.v1"), troupe.Named[Read]("backups.Read.v1"), troupe.Named[State]("backups.State.v1"),
		troupe.Named[Traffic]("backups.Traffic.v1"))
	_, errMeter := actor.SpawnTyped(n.System(), meterName, func() actor.Receiver[Traffic] { return meter{n} })
	var errBusy, errIdle error
	s.busy, errBusy = troupe.Sharded(n, "busy", newCounter, cfg)
	s.idle, errIdle = troupe.Sharded(n, "idle", newCounter, cfg)
	return errors.Join(errTypes, errMeter, errBusy, errIdle)
}
