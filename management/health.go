package management

import (
	"context"
	"net/http"
	"net/netip"
	"strings"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/internal/clustered/certificate"
	"github.com/troupe-go/troupe/management/internal/health"
	"github.com/troupe-go/troupe/management/internal/sched"
)

func newProbes(sys *actor.System, cfg Config) health.Probes {
	probe := func(checks ...Check) *health.Probe {
		var all []health.Check
		for _, c := range checks {
			all = append(all, health.Check(c))
		}
		return health.NewProbe(sys, cfg.checkTimeout(), all...)
	}
	p := health.Probes{
		Journal: probe(), Ready: probe(cfg.Ready...), Accepted: cfg.Accepted,
		Alive: probe(append([]Check{{"actors", newLivenessProbe(sys).check}}, cfg.Alive...)...),
	}
	certificate.WatchStore(sys, "the journal", cfg.Journal)
	if journal, ok := cfg.Journal.(interface{ Err() error }); ok {
		p.Journal = probe(Check{"journal", func(context.Context) error { return journal.Err() }})
	}
	return p
}

// probesHandler serves the probes of load balancers and orchestrators.
type probesHandler struct {
	cl     *cluster.Cluster
	probes health.Probes
	guard  guard
}

func (h probesHandler) alive(w http.ResponseWriter, r *http.Request) {
	h.write(w, r, h.probes.Alive.Run(r.Context()))
}

// ready serves /ready and /startup, which report whether the node should receive traffic.
func (h probesHandler) ready(w http.ResponseWriter, r *http.Request) {
	var result health.Result
	journal := sched.Go(h.cl.System(), func() { result.Journal = h.probes.Journal.Run(r.Context()) })
	result.Ready = h.probes.Ready.Run(r.Context())
	sched.Join(h.cl.System(), journal)
	result.Cluster = health.ClusterReady(h.cl)
	h.write(w, r, result.NotReady())
}

func (h probesHandler) write(w http.ResponseWriter, r *http.Request, failed []health.Failure) {
	if len(failed) == 0 {
		w.Header().Set("Content-Type", "text/plain; charset=utf-8")
		_, _ = w.Write([]byte("OK\n"))
		return
	}
	text := health.Describe(failed)
	if !h.showsReasons(r) {
		var names []string
		for _, f := range failed {
			names = append(names, f.Name)
		}
		text = strings.Join(names, "; ")
	}
	http.Error(w, "not healthy: "+validText(text), http.StatusInternalServerError)
}

// showsReasons reports whether the client may see why a health check failed. The reasons can
// contain addresses of other nodes, so only loopback and authenticated clients see them.
func (h probesHandler) showsReasons(r *http.Request) bool {
	from, err := netip.ParseAddrPort(r.RemoteAddr)
	return err == nil && from.Addr().Unmap().IsLoopback() || h.guard.authorized(r)
}
