package matrix_test

import (
	"context"
	"strconv"
	"time"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/await"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/sharding"
)

// job occupies the bottleneck for a time.
type job struct {
	actor.Returns[bool]
	Number, Entity int
	Work           time.Duration
	Ballast        int  // the bytes that the job stands for; such a job only keeps its entity busy
	Bystander      bool // the job is answered at once
	Class          string
}

func (j job) MessageSize() int { return j.Ballast }

// setup is the program of every node.
func (c *cell) setup(n *troupe.Node) error {
	if err := n.Register(troupe.Named[job]("matrix.Job.v1"), troupe.Named[jobDone]("matrix.JobDone.v1")); err != nil {
		return err
	}
	if err := c.startBystanders(n); err != nil {
		return err
	}
	pool := c.newBottleneck(c.slots)
	if c.workers {
		workers, err := troupe.Workers(n, "unit", hostRole, func() actor.Receiver[job] { return unit{c, pool} })
		c.receivers[n] = func(int) actor.Ref[job] { return workers }
		return err
	}
	entities, err := c.startEntities(n, pool)
	c.receivers[n] = func(entity int) actor.Ref[job] { return entities.Ref(strconv.Itoa(entity)) }
	return err
}

// startEntities returns the entities to which the fronts send.
func (c *cell) startEntities(n *troupe.Node, pool *bottleneck) (*troupe.Entities[job], error) {
	onHosts := sharding.Config[job]{Role: hostRole}
	if c.persistent {
		stored := persistence.Config[int]{Journal: slowJournal{n.Backend().Store, n.System(), c.database}}
		if c.popular && c.flaw != sharesNoAppends {
			stored.CommandsPerAppend = c.slots
		}
		return troupe.EventSourced(n, "unit", storedUnit{}, troupe.EntityConfig[int, job]{Sharding: onHosts, Persistence: stored})
	}
	units, err := troupe.Sharded(n, "unit", func(*troupe.Entity) actor.Receiver[job] { return unit{c, pool} }, onHosts)
	if err != nil || !c.relayed {
		return units, err
	}
	return troupe.Sharded(n, "relay", func(*troupe.Entity) actor.Receiver[job] { return relay{c, units} }, onHosts)
}

// unit does jobs in the pool of its host.
type unit struct {
	cell *cell
	pool *bottleneck
}

func (u unit) Receive(ctx *actor.Context, m job) {
	sys := ctx.System()
	switch {
	case m.Bystander && u.cell.flaw == ignoresBystanders:
	case m.Bystander:
		actor.Reply(ctx, m, true)
	case m.Ballast > 0:
		_ = await.Sleep(context.Background(), sys, m.Work) // the context never ends
	case u.cell.flaw != noFlaw && m.Number%10 == 0:
		u.misbehave(ctx, m)
	case u.cell.background:
		work := func(ctx context.Context) (bool, error) { return true, u.pool.occupy(ctx, sys, m.Work) }
		actor.Go(ctx, work, func(_ bool, err error) { u.finish(ctx, m, err) })
	default:
		u.finish(ctx, m, u.pool.occupy(context.Background(), sys, m.Work))
	}
}

func (u unit) finish(ctx *actor.Context, m job, err error) {
	if err != nil {
		ctx.Reply(actor.Failure{Err: err})
		return
	}
	u.cell.noteDone(m.Entity)
	if u.cell.tells {
		u.cell.succeed(m.Number, u.cell.world.Elapsed())
	} else {
		actor.Reply(ctx, m, true)
	}
}

func (u unit) misbehave(ctx *actor.Context, m job) {
	switch u.cell.flaw {
	case worksTwice:
		u.cell.noteDone(m.Entity)
		u.finish(ctx, m, nil)
	case onlyAnswers:
		actor.Reply(ctx, m, true)
	case deniesWork: // see cell.ask
		u.finish(ctx, m, nil)
	case noFlaw, ignoresJobs, ignoresBystanders, sharesNoAppends:
	}
}

// relay asks a unit, usually on another host, and passes the outcome on.
type relay struct {
	cell  *cell
	units *troupe.Entities[job]
}

func (r relay) Receive(ctx *actor.Context, m job) {
	if m.Bystander {
		actor.Reply(ctx, m, true)
		return
	}
	actor.AskThen(ctx, r.units.Ref(strconv.Itoa((m.Entity+1)%r.cell.entities)), m, func(done bool, err error) {
		if err != nil {
			ctx.Reply(actor.Failure{Err: err})
			return
		}
		actor.Reply(ctx, m, done)
	})
}

type jobDone struct{}

// storedUnit stores an event for each job.
type storedUnit struct {
	persistence.Effects[int, jobDone]
}

func (s storedUnit) Decide(_ int, m job) persistence.Effect[int, jobDone] {
	return persistence.Reply(s.Persist(jobDone{}), m, true)
}

func (storedUnit) Evolve(jobs int, _ jobDone) int { return jobs + 1 }
