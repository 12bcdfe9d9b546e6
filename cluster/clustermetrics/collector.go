package clustermetrics

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/load/overload"
)

const (
	collectorName = "cluster-metrics"
	collectorPath = "/system/" + collectorName
	// delayCheckEvery is the interval at which the collector measures the scheduling delay of its
	// own timer message, and the length of the run queue.
	delayCheckEvery = 100 * time.Millisecond
	// maxSample is how long a call of Config.Sample may run before a warning is logged.
	maxSample = 10 * time.Second
)

var errStuck = fmt.Errorf("Config.Sample hasn't returned for %v; until it does, others see the last figures", maxSample)

// Messages to the collector from its own node.
type (
	sampleDue struct{}
	// delayCheckDue is a timer message that is due at the time At. How much later it is handled is
	// a measurement of the scheduling delay.
	delayCheckDue struct{ At time.Time }
	subscribe     struct{ who actor.PID }
	unsubscribe   struct{ who actor.PID }
)

// collector is the actor that samples the load of its node, and exchanges reports with the
// collectors of others.
type collector struct {
	m           *Metrics
	core        *core
	subscribers []actor.PID

	sampling    time.Time     // start time of the running Config.Sample call; zero if none
	lastWarning string        // text of the last sampling error, to avoid logging it again
	late        time.Duration // sum of the scheduling delays measured since the last sample
	queue       float64       // sum of the run queue lengths measured since the last sample
	delayChecks int
}

func newCollector(m *Metrics) *collector {
	return &collector{m: m, core: &core{self: m.cl.Self(), halfLife: m.cfg.halfLife(), random: m.cl.System().Rand(collectorName)}}
}

func (c *collector) PreStart(ctx *actor.Context) error {
	c.sampling = time.Time{} // a restart discards the result of a running sample
	c.m.cl.Subscribe(ctx.Self())
	ctx.Every(c.m.cfg.every(), sampleDue{})
	c.scheduleDelayCheck(ctx)
	return nil
}

func (c *collector) Receive(ctx *actor.Context) {
	switch m := ctx.Message().(type) {
	case gossip:
		if c.core.merge(m.Reports) {
			c.publish()
		}
	case delayCheckDue:
		c.late += min(max(ctx.Now().Sub(m.At), 0), maxDelay)
		c.queue += runQueue(c.m.dispatchers())
		c.delayChecks++
		c.scheduleDelayCheck(ctx)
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
			// Don't watch a virtual ref, such as an entity's: the watch would fire at once and
			// cancel the subscription.
			if m.who.IsWatchable() || m.who.IsZero() {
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

// nodes returns the members that exchange metrics: those that have the role, are Up or WeaklyUp,
// and are reachable.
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

func (c *collector) scheduleDelayCheck(ctx *actor.Context) {
	ctx.After(delayCheckEvery, delayCheckDue{ctx.Now().Add(delayCheckEvery)})
}

// sample calls Config.Sample on another goroutine. When the result arrives, it updates this node's
// load, notifies the subscribers, and gossips to some peers.
func (c *collector) sample(ctx *actor.Context) {
	c.sampling = ctx.Now()
	actor.Go(ctx, func(context.Context) (l Load, err error) {
		l.CPU, l.Memory, err = c.m.cfg.Sample()
		return l, err
	}, func(l Load, err error) {
		c.sampling = time.Time{}
		c.logOnce(ctx, err)
		if err != nil && l == (Load{}) {
			return // nothing was measured; zeros would make the node look idle
		}
		delayChecks := max(c.delayChecks, 1)
		l.Delay, l.Queue = c.late/time.Duration(delayChecks), c.queue/float64(delayChecks)
		c.late, c.queue, c.delayChecks = 0, 0, 0
		to, gossipPayload := c.core.sample(ctx.Now(), l)
		c.publish()
		sys := ctx.System()
		for _, n := range to {
			sys.RefOf(actor.Location{System: sys.Name(), Addr: n.Addr, UID: n.UID, Path: collectorPath}).Tell(gossip{gossipPayload})
		}
	})
}

// logOnce logs the sampling error err, unless it is nil or equal to the previous one.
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

// publish stores the current loads for [Metrics.Loads], and sends them to all subscribers.
func (c *collector) publish() {
	loads := c.core.loads()
	c.m.loads.Store(&loads)
	for _, who := range c.subscribers {
		c.notify(who)
	}
}

// notify sends the current loads to the subscriber who. If its mailbox is full, it receives only
// the latest update.
func (c *collector) notify(who actor.PID) {
	// The error can be ignored, because Offer itself counts a message that it drops.
	_ = who.Offer(overload.Notice{Msg: Changed{c.m.Loads()}, Key: c}, nil)
}
