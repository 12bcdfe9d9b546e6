package management

import (
	"context"
	"fmt"
	"net/http"
	"net/netip"
	"strings"
	"sync"

	"github.com/troupe-go/troupe/cluster"
)

// healthHandler serves the probes of load balancers and orchestrators.
type healthHandler struct {
	cl       *cluster.Cluster
	cfg      Config
	guard    guard
	liveness *livenessProbe
}

// alive answers whether the process works at all.
func (h healthHandler) alive(w http.ResponseWriter, r *http.Request) {
	h.probe(w, r, append([]Check{{"actors", h.liveness.check}}, h.cfg.Alive...))
}

// ready answers whether the node should get requests.
func (h healthHandler) ready(w http.ResponseWriter, r *http.Request) {
	checks := []Check{{"cluster", func(context.Context) error { return h.cl.Ready() }}}
	if journal, ok := h.cfg.Journal.(interface{ Err() error }); ok {
		checks = append(checks, Check{"journal", func(context.Context) error { return journal.Err() }})
	}
	h.probe(w, r, append(checks, h.cfg.Ready...))
}

// probe runs all checks concurrently.
func (h healthHandler) probe(w http.ResponseWriter, r *http.Request, checks []Check) {
	ctx, cancel := context.WithTimeout(r.Context(), h.cfg.checkTimeout())
	defer cancel()
	errs := make([]error, len(checks))
	var all sync.WaitGroup
	for i, c := range checks {
		all.Go(func() { errs[i] = runCheck(ctx, c) })
	}
	all.Wait()
	var failed []string
	for i, err := range errs {
		switch {
		case err == nil:
		case h.showsReasons(r):
			failed = append(failed, checks[i].Name+": "+strings.ReplaceAll(err.Error(), "\n", "; "))
		default:
			failed = append(failed, checks[i].Name)
		}
	}
	if len(failed) > 0 {
		http.Error(w, "not healthy: "+strings.Join(failed, "; "), http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	_, _ = w.Write([]byte("OK\n"))
}

// showsReasons reports whether the client may read why a check has failed. The reasons contain
// addresses of other nodes, so a client of another machine needs the token.
func (h healthHandler) showsReasons(r *http.Request) bool {
	from, err := netip.ParseAddrPort(r.RemoteAddr)
	return err == nil && from.Addr().Unmap().IsLoopback() || h.guard.authorized(r)
}

// runCheck runs a check, and stops waiting for it when ctx ends.
func runCheck(ctx context.Context, c Check) error {
	result := make(chan error, 1)
	go func() {
		defer func() {
			if v := recover(); v != nil {
				result <- fmt.Errorf("panic: %v", v)
			}
		}()
		result <- c.Run(ctx)
	}()
	select {
	case err := <-result:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}
