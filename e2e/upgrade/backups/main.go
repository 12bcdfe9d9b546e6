// Command backups is the service with which a test checks that counters with backups lose no answered
// increment. The test builds it with the newest release and with the working tree, so it may use
// only the API of the release.
package main

import (
	"errors"
	"flag"
	"time"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/handoff"
	"github.com/troupe-go/troupe/sharding"
)

const (
	serviceName = "backups"
	hostRole    = "host"
	// shards is the number of shards of each entity type.
	shards = 24
)

type (
	// Increment adds one to a counter, which answers with its new value. The increments of a counter are
	// numbered from 0.
	Increment struct {
		actor.Returns[int]
		Number int
	}
	// Read asks for a counter's state.
	Read struct{ actor.Returns[State] }
	// State is the warm state of a counter.
	State struct {
		Value int
		// Applied[n] is how often increment n was applied. The value alone could hide a lost increment behind
		// one that was applied although its ask failed.
		Applied []byte
	}
)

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
		actor.Reply(ctx, m, c.state.Value)
	case Read:
		actor.Reply(ctx, m, State{c.state.Value, append([]byte(nil), c.state.Applied...)})
	}
}

// service has two types of counters. The test keeps all shards of busy under load, and sends nothing to
// idle for long periods.
type service struct {
	backups    int
	busy, idle *troupe.Entities[any]
}

func main() {
	var s service
	// Neither build sets an AppVersion. Placement would otherwise prefer one version during an update, and
	// the test waits for equal shares, so that states move both ways between the versions.
	troupe.Main(serviceName, troupe.Options{
		Flags: func(flags *flag.FlagSet) {
			flags.IntVar(&s.backups, "backups", 1, "`number` of backups")
		},
	}, s.setup)
}

func (s *service) setup(n *troupe.Node) error {
	// Without backups, idle counters would be passivated. A new host receives all its shards at once,
	// which keeps the test short.
	cfg := sharding.Config[any]{
		Role: hostRole, Shards: shards, PassivateAfter: -1, RebalanceEvery: time.Second, Placement: sharding.LeastShards{Relative: 1},
		Backups: s.backups,
	}
	newCounter := func(*troupe.Entity) actor.Receiver[any] { return &counter{} }
	errTypes := n.Register(troupe.Named[Increment]("backups.Increment.v1"), troupe.Named[Read]("backups.Read.v1"), troupe.Named[State]("backups.State.v1"))
	var errBusy, errIdle error
	s.busy, errBusy = troupe.Sharded(n, "busy", newCounter, cfg)
	s.idle, errIdle = troupe.Sharded(n, "idle", newCounter, cfg)
	return errors.Join(errTypes, errBusy, errIdle)
}
