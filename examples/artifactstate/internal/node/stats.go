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
	// statsName is the actor name of both the collector singleton and the reporter on each entity
	// node.
	statsName = "stats"
	// statsEvery is the interval at which the collector polls the entity nodes for their
	// statistics.
	statsEvery = 2 * time.Second
	// statsFresh is how long the collector keeps a node's report. It exceeds two polling intervals,
	// so one lost report leaves no gap.
	statsFresh = 5 * time.Second
)

// The messages between endpoints, the collector and the reporters.
type (
	// statsQuery asks the collector for the statistics of the whole cluster.
	statsQuery struct {
		actor.MessageOf[toCollector]
		actor.Returns[httpapi.Stats]
	}
	reportQuery struct{ actor.Returns[report] }
	// report carries the statistics of one entity node to the collector.
	report struct {
		actor.MessageOf[toCollector]
		Node     string // address of the reporting node
		Pairs    int
		Commands uint64
	}
	// reportsDue tells the collector to ask all reporters.
	reportsDue struct{ actor.MessageOf[toCollector] }
)

// toCollector is the type of the messages that the collector accepts.
type toCollector interface{ actor.Protocol[toCollector] }

func registerStats(reg *codec.Registry) error {
	return codec.RegisterAll(reg,
		codec.Named[statsQuery]("artifactstate.StatsQuery.v1"),
		codec.Named[httpapi.Stats]("artifactstate.Stats.v1"),
		codec.Named[reportQuery]("artifactstate.ReportQuery.v1"),
		codec.Named[report]("artifactstate.Report.v1"),
	)
}

// startStats starts the collector singleton, which runs on one of the entity nodes, and returns its
// ref. If role is RoleEntity, it also starts a reporter actor, which calls own for this node's
// statistics.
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

// collector is the singleton that polls all entity nodes for their statistics, and answers queries
// from their latest reports.
type collector struct {
	cluster   *cluster.Cluster
	reporters actor.Ref[reportQuery] // router that sends to the reporter on every entity node
	reports   reports
}

// PreStart asks for the first reports.
func (c *collector) PreStart(ctx *actor.Context) (err error) {
	c.reporters, err = clusterrouter.GroupTyped[reportQuery](ctx, "reporters", clusterrouter.GroupConfig{
		Cluster: c.cluster, Paths: []string{"/user/" + statsName}, Roles: []string{RoleEntity},
	}, router.FanOut{})
	actor.Tell(ctx, actor.Self[toCollector](ctx), reportsDue{})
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
			actor.ReplyError(ctx, m, errors.New("no entity node has reported yet"))
			return
		}
		actor.Reply(ctx, m, c.reports.sum(now, entityNodes(c.cluster.State())))
	}
}

// reports maps the address of each entity node to its latest report.
type reports map[string]dated

type dated struct {
	report
	at time.Time // time at which the collector received the report
}

// forget removes the reports that are older than statsFresh.
func (r reports) forget(now time.Time) {
	maps.DeleteFunc(r, func(_ string, d dated) bool { return now.Sub(d.at) > statsFresh })
}

// sum adds up the reports from the addresses in nodes. It lists the nodes without a report as
// missing.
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
