package management

import (
	"errors"
	"net/http"
	"strings"

	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/bootstrap"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/management/internal/health"
)

// Handler returns an HTTP handler that serves the management routes of cl, for programs that
// already have an HTTP server. To mount it below a path prefix, use [http.StripPrefix].
func Handler(cl *cluster.Cluster, cfg Config) (http.Handler, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	sys := cl.System()
	tokenSource := component.ServiceOf(sys).TokenSource
	d := dependencies{
		cl: cl, sys: sys, cfg: cfg, slots: make(streamSlots, cfg.eventsMax()),
		peers: &peers{cl: cl, writes: cfg.Writes, tokenSource: tokenSource}, doctor: doctorHandler{cl, cfg.Accepted},
		metrics: &metricsHandler{cl: cl, application: cfg.Metrics, timeout: cfg.checkTimeout()},
	}
	if err := d.doctor.examineOnce(); err != nil {
		return nil, err
	}
	if err := d.startRecording(); err != nil {
		return nil, err
	}
	// The routes capture the buffers that startRecording created, and must be in place before
	// startServing lets other nodes call them.
	d.peers.routes = d.routes()
	if err := d.startServing(); err != nil {
		return nil, err
	}
	g, probes := guard{sys, cfg, tokenSource}, newProbes(sys, cfg)
	health.Of(cl).Add(probes)
	return &handler{cl, g, probesHandler{cl, probes, g}, d.metrics, d.peers.routes, d.peers}, nil
}

// startRecording sets up the buffers of recent slow turns, dead letters, log lines, ask cycles and
// cluster events that the API serves.
func (d *dependencies) startRecording() error {
	var errs [5]error
	d.slowTurns, errs[0] = slowTurnLogOf(d.sys) // always needed, for the public metrics
	if d.cfg.Token != "" {                      // without a token, no client could read these buffers
		d.deadLetters, errs[1] = deadLetterLogOf(d.sys)
		d.log, errs[2] = logBufferOf(d.sys)
		d.askCycles, errs[3] = askCycleLogOf(d.sys)
		d.history, errs[4] = historyOf(d.cl)
	}
	return errors.Join(errs[:]...)
}

// startServing starts the components that call the routes without going through HTTP: the actor
// that answers other nodes, and the writer of diagnostics files. It does nothing if no token is
// configured.
func (d *dependencies) startServing() error {
	if d.cfg.Token == "" {
		return nil
	}
	if err := startResponder(d.peers); err != nil || d.cfg.ReportsIn == "" {
		return err
	}
	r := reporter{d.cl, diagnosticsHandler{d.cl, d.peers}, d.cfg.ReportsIn, d.cfg.ReportOn}
	if err := r.reportOnFailure(); err != nil {
		return err
	}
	r.reportOnSignal()
	return nil
}

// handler authenticates a request and passes it to its route, or to another node.
type handler struct {
	cl      *cluster.Cluster
	guard   guard
	probes  probesHandler
	metrics *metricsHandler
	routes  routeTable
	peers   *peers
}

// ServeHTTP routes r by its raw, uncleaned path. It can't use an http.ServeMux, which would
// redirect a path that contains an address like akka://shop@10.0.0.1:2551 in order to merge the
// slashes.
func (h *handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	header := w.Header()
	header.Set("Cache-Control", "no-store")
	header.Set("X-Content-Type-Options", "nosniff")
	header.Set("Cross-Origin-Resource-Policy", "same-origin")
	header.Set("Content-Security-Policy", "default-src 'none'; frame-ancestors 'none'")
	r.Body = http.MaxBytesReader(w, r.Body, bodyMax)
	path := strings.TrimSuffix(r.URL.EscapedPath(), "/")
	if public := h.public(path); public != nil {
		if r.Method != http.MethodGet && r.Method != http.MethodHead {
			writeError(w, r, http.StatusMethodNotAllowed, "only GET is allowed here")
			return
		}
		public(w, r)
		return
	}
	if !h.guard.admit(w, r) {
		return
	}
	found, rest := h.routes.find(path)
	if found == nil {
		writeError(w, r, http.StatusNotFound, "there is nothing here")
		return
	}
	r.SetPathValue(pathRestKey, rest)
	if err := readForm(r, found.takesMessage); err != nil {
		writeError(w, r, statusOf(err), err.Error())
		return
	}
	h.guard.audit(r)
	switch node := r.FormValue("node"); {
	case node == "" || !found.perNode || found.handlers[r.Method] == nil:
		found.dispatch(w, r)
	case r.Method == http.MethodGet || r.Method == http.MethodPut:
		h.peers.forward(w, r, node, path)
	case addressOf(node) == h.cl.Self().Addr:
		found.dispatch(w, r)
	default:
		writeError(w, r, http.StatusBadRequest, r.Method+" isn't forwarded to other nodes: send it to the management of "+node)
	}
}

// public returns the handler for path if that path is served without the token, and nil otherwise.
func (h *handler) public(path string) http.HandlerFunc {
	if isDashboard(path) {
		return dashboard{h.guard.tokenSource}.serve
	}
	switch path {
	case "/alive":
		return h.probes.alive
	case "/ready", "/startup":
		return h.probes.ready
	case "/metrics":
		return h.metrics.scrape
	case bootstrap.Path:
		if b := bootstrap.Of(h.cl); b != nil && b.Addr() == "" {
			return b.ServeHTTP
		}
	}
	return nil
}
