package clustermetrics

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/base/overload"
)

const (
	collectorName = "cluster-metrics"
	collectorPath = "/system/" + collectorName
	// lookEvery is the time between two looks at how late the collector gets its turn, and at how
	// many actors wait for theirs.
	lookEvery = 100 * time.Millisecond
	// maxSample is how long a sample may take until that is logged.
	maxSample = 10 * time.Second
)

var errStuck = fmt.Errorf("Config.Sample hasn't returned for %v; until it does, others see the last figures", maxSample)

// Messages to the collector from its own node.
type (
	sampleDue struct{}
	// lookDue should be handled at the time At.
	lookDue     struct{ At time.Time }
	subscribe   struct{ who actor.PID }
	unsubscribe struct{ who actor.PID }
)

// collector is the actor that samples the load of its node, and exchanges reports with the
// collectors of others.
type collector struct {
	m           *Metrics
	core        *core
	subscribers []actor.PID

	sampling    time.Time     // since when a sample is being taken; zero: none is
	lastWarning string        // what the last one lacked
	late        time.Duration // sum over the looks since the last sample
	queue       float64       // the same
	looks       int
}

func newCollector(m *Metrics) *collector {
	return &collector{m: m, core: &core{self: m.cl.Self(), halfLife: m.cfg.halfLife(), random: m.cl.System().Rand(collectorName)}}
}

func (c *collector) PreStart(ctx *actor.Context) error {
	c.sampling = time.Time{} // a restart takes the result away
	c.m.cl.Subscribe(ctx.Self())
	ctx.Every(c.m.cfg.every(), sampleDue{})
	c.look(ctx)
	return nil
}

func (c *collector) Receive(ctx *actor.Context) {
	switch m := ctx.Message().(type) {
	case gossip:
		if c.core.merge(m.Reports) {
			c.publish()
		}
	case lookDue:
		c.late += min(max(ctx.Now().Sub(m.At), 0), maxDelay)
		c.queue += runQueue(c.m.dispatchers())
		c.looks++
		c.look(ctx)
	case sampleDue:
		switch late := ctx.Now().Sub(c.sampling); {
		case c.sampling.IsZero():
			c.sample(ctx)
		case late >= maxSample:
			c.logOnce(ctx, errStuck)
		}
	case cluster.Change:
		if c.core.setNodes(nodes(m.View, c.m.cfg.Role)) {
			c.publish()
		}
	case subscribe:
		if !slices.Contains(c.subscribers, m.who) {
			c.subscribers = append(c.subscribers, m.who)
			if m.who.IsWatchable() || m.who.IsZero() { // a watch on an entity's ref would end at once
				ctx.WatchWith(m.who, unsubscribe(m))
			}
		}
		c.notify(m.who)
	case unsubscribe:
		c.subscribers = slices.DeleteFunc(c.subscribers, func(p actor.PID) bool { return p == m.who })
	default:
		ctx.Unhandled()
	}
}

// nodes returns the members that take part and can take work.
func nodes(v membership.View, role string) (nodes []membership.Node) {
	unreachable := v.Unreachable()
	for _, m := range v.Members() {
		works := m.Status == membership.Up || m.Status == membership.WeaklyUp
		cut := slices.ContainsFunc(unreachable, func(u membership.Member) bool { return u.Node == m.Node })
		if works && !cut && m.HasRole(role) {
			nodes = append(nodes, m.Node)
		}
	}
	return nodes
}

func (c *collector) look(ctx *actor.Context) {
	ctx.After(lookEvery, lookDue{ctx.Now().Add(lookEvery)})
}

// sample measures the load, and then tells others.
func (c *collector) sample(ctx *actor.Context) {
	c.sampling = ctx.Now()
	actor.Go(ctx, func(context.Context) (l Load, err error) {
		l.CPU, l.Memory, err = c.m.cfg.Sample()
		return l, err
	}, func(l Load, err error) {
		c.sampling = time.Time{}
		c.logOnce(ctx, err)
		if err != nil && l == (Load{}) {
			return // a node that knows nothing of itself must not look idle
		}
		looks := max(c.looks, 1)
		l.Delay, l.Queue = c.late/time.Duration(looks), c.queue/float64(looks)
		c.late, c.queue, c.looks = 0, 0, 0
		to, gossipPayload := c.core.sample(ctx.Now(), l)
		c.publish()
		sys := ctx.System()
		for _, n := range to {
			sys.RefOf(actor.Location{System: sys.Name(), Addr: n.Addr, UID: n.UID, Path: collectorPath}).Tell(gossip{gossipPayload})
		}
	})
}

// logOnce logs what can't be measured, once.
func (c *collector) logOnce(ctx *actor.Context, err error) {
	text := ""
	if err != nil {
		text = err.Error()
	}
	if text != c.lastWarning && text != "" {
		ctx.Log().Warn().Err(err).Msg("this node's load can't be measured, or only a part of it; what is missing counts as 0")
	}
	c.lastWarning = text
}

// publish makes what is known visible, and tells the subscribers.
func (c *collector) publish() {
	loads := c.core.loads()
	c.m.loads.Store(&loads)
	for _, who := range c.subscribers {
		c.notify(who)
	}
}

// notify sends the current loads. A subscriber with a full mailbox gets only the latest.
func (c *collector) notify(who actor.PID) {
	_ = who.Offer(overload.Notice{Msg: Changed{c.m.Loads()}, Key: c}, nil) // a drop has been counted
}
