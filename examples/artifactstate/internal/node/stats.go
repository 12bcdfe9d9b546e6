package node

import (
	"context"
	"errors"
	"maps"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/clusterrouter"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/examples/artifactstate/internal/httpapi"
	"github.com/troupe-go/troupe/router"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/singleton"
)

const (
	// statsName is the name of the collector, and of the reporter on each entity node.
	statsName = "stats"
	// statsEvery is the time between two questions to all entity nodes.
	statsEvery = 2 * time.Second
	// statsFresh is how long a report counts. It leaves time for a second question.
	statsFresh = 5 * time.Second
)

// The messages between endpoints, the collector and the reporters.
type (
	// statsQuery asks the collector for the figures of the cluster.
	statsQuery struct {
		actor.MessageOf[toCollector]
		actor.Returns[httpapi.Stats]
	}
	reportQuery struct{ actor.Returns[report] }
	// report has the figures of one entity node.
	report struct {
		actor.MessageOf[toCollector]
		Node     string // its address
		Pairs    int
		Commands uint64
	}
	// reportsDue tells the collector to ask all reporters.
	reportsDue struct{ actor.MessageOf[toCollector] }
)

// toCollector is a message that the collector takes.
type toCollector interface{ actor.Protocol[toCollector] }

func registerStats(reg *codec.Registry) error {
	return codec.RegisterAll(reg,
		codec.Named[statsQuery]("artifactstate.StatsQuery.v1"),
		codec.Named[httpapi.Stats]("artifactstate.Stats.v1"),
		codec.Named[reportQuery]("artifactstate.ReportQuery.v1"),
		codec.Named[report]("artifactstate.Report.v1"),
	)
}

// startStats starts the reporter of an entity node, which gets its figures from own, and
// returns the ref to the collector, which is on one of these nodes.
func startStats(cl *cluster.Cluster, role string, own func() sharding.Stats) (actor.Ref[toCollector], error) {
	if role == RoleEntity {
		_, err := actor.SpawnTyped(cl.System(), statsName, func() actor.Receiver[reportQuery] { return reporter{cl.Self().Addr, own} })
		if err != nil {
			return actor.Ref[toCollector]{}, err
		}
	}
	return singleton.Start(cl, singleton.Config[toCollector]{
		Name: statsName, Role: RoleEntity,
		New:           func() actor.Receiver[toCollector] { return &collector{cluster: cl, reports: reports{}} },
		RemovalMargin: -1, // two collectors do no harm, so the next one needn't wait
	})
}

type reporter struct {
	node string
	own  func() sharding.Stats
}

func (r reporter) Receive(ctx *actor.Context, q reportQuery) {
	own := r.own()
	actor.Reply(ctx, q, report{Node: r.node, Pairs: own.Entities, Commands: own.Delivered})
}

// collector is the singleton that has the latest reports of all entity nodes.
type collector struct {
	cluster   *cluster.Cluster
	reporters actor.Ref[reportQuery] // a router to all of them
	reports   reports
}

// PreStart asks for the first reports.
func (c *collector) PreStart(ctx *actor.Context) (err error) {
	c.reporters, err = clusterrouter.GroupTyped[reportQuery](ctx, "reporters", clusterrouter.GroupConfig{
		Cluster: c.cluster, Paths: []string{"/user/" + statsName}, Roles: []string{RoleEntity},
	}, router.FanOut{})
	ctx.Tell(ctx.Self(), reportsDue{})
	ctx.Every(statsEvery, reportsDue{})
	return err
}

func (c *collector) Receive(ctx *actor.Context, msg toCollector) {
	now := ctx.Now()
	c.reports.forget(now)
	switch m := msg.(type) {
	case reportsDue:
		ctx.Tell(c.reporters, reportQuery{})
	case report:
		c.reports[m.Node] = dated{m, now}
	case statsQuery:
		if len(c.reports) == 0 {
			ctx.Reply(actor.Failure{Err: errors.New("no entity node has reported yet")})
			return
		}
		actor.Reply(ctx, m, c.reports.sum(now, entityNodes(c.cluster.State())))
	}
}

// reports has the latest report of each node, by its address.
type reports map[string]dated

type dated struct {
	report
	at time.Time // when it arrived
}

// forget removes the reports that are too old.
func (r reports) forget(now time.Time) {
	maps.DeleteFunc(r, func(_ string, d dated) bool { return now.Sub(d.at) > statsFresh })
}

// sum adds up the reports of these nodes.
func (r reports) sum(now time.Time, nodes []string) httpapi.Stats {
	var s httpapi.Stats
	for _, addr := range nodes {
		d, ok := r[addr]
		if !ok {
			s.Missing = append(s.Missing, addr)
			continue
		}
		s.ActivePairs += d.Pairs
		s.Commands += d.Commands
		s.AgeSeconds = max(s.AgeSeconds, float64(now.Sub(d.at).Milliseconds())/1000)
	}
	return s
}

// entityNodes returns the addresses of all entity nodes that are up.
func entityNodes(view membership.View) (addrs []string) {
	for _, m := range view.Members() {
		if m.HasRole(RoleEntity) && m.Status == membership.Up {
			addrs = append(addrs, m.Addr)
		}
	}
	return addrs
}

func (n *service) askStats(ctx context.Context) (httpapi.Stats, error) {
	return actor.Call(ctx, n.stats, statsQuery{})
}
