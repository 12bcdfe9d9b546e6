package cluster

import (
	"errors"
	"strings"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/base/concurrent"
	"github.com/troupe-go/troupe/internal/clustered/clusteraccess"
	"github.com/troupe-go/troupe/internal/clustered/resolver"
	"github.com/troupe-go/troupe/internal/gossip"
)

// comparer exchanges [clusteraccess.Declaration] values with other nodes, and reports the differences in
// configuration that it finds. It is used only within the turns of the cluster daemon.
type comparer struct {
	c          *Cluster
	comparison *comparison
}

// declareOwn declares the cluster's own settings, such as the heartbeat interval, for comparison
// with other nodes. A mismatch only causes a warning, because these settings may differ during a
// rolling update.
//
// It also declares the role of the downing strategy. That role is only used during a partition, so
// a role that no member has would otherwise go unnoticed until then.
func (d comparer) declareOwn(cfg Config) error {
	m := cfg.membership(d.c.name, d.c.self)
	if cfg.Discovery == DiscoveryDatabase {
		m.Seeds = nil // any node may form the cluster, so the first seeds needn't match
	}
	should := ownSettings(cfg.downing(), cfg.Heartbeat.withDefaults(), m)
	own := clusteraccess.Declaration{Kind: kindCluster, Name: d.c.name, Should: should}
	if err := checkDeclaration(own); err != nil {
		return err
	}
	if err := d.comparison.declare(own); err != nil {
		return err
	}
	role := resolver.RoleOf(cfg.downing())
	if role == "" {
		return nil
	}
	name, _, _ := strings.Cut(strategyText(cfg.downing()), "(")
	return d.comparison.declare(clusteraccess.Declaration{Kind: kindDowning, Name: name, Role: role})
}

func (d comparer) declare(ctx *actor.Context, decl clusteraccess.Declaration) {
	if err := d.comparison.declare(decl); err != nil {
		ctx.Log().Warn().Err(err).Msg("declaration")
	}
}

// compare runs one round of the check that nodes are configured alike. It sends this node's
// declared settings to the members that it monitors and to one further member, skipping those that
// already have them. It then logs new and resolved differences between the nodes, and updates this
// node's readiness.
func (d comparer) compare(ctx *actor.Context, v membership.View) {
	if v.SelfMember().Status == membership.Removed {
		return
	}
	neighbours := gossip.HeartbeatTargets(v, d.c.cfg.Heartbeat.MonitoredBy)
	for _, n := range d.comparison.due(d.comparison.withNext(neighbours)) {
		d.sendProfile(n)
	}
	differs, agrees := d.comparison.evaluate(ctx.Now())
	for _, o := range differs {
		ctx.Log().Warn().Bool("ready", !o.wrong).Msg(o.text)
		var finding error
		if o.absent {
			finding = errors.New(o.text)
		}
		component.FaultsOf(d.c.sys).Set(component.Absent, o.about, finding)
	}
	for _, o := range agrees {
		component.FaultsOf(d.c.sys).Set(component.Absent, o.about, nil)
		ctx.Log().Info().Str("was", o.text).Msg("nodes agree again")
	}
	if len(differs)+len(agrees) > 0 {
		faults := d.comparison.faults()
		concurrent.Store(&d.c.faults, &faults)
	}
}

func (d comparer) sendProfile(n membership.Node) {
	d.c.refTo(n, daemonPath).Tell(d.comparison.profile(n))
}
