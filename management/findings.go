package management

import (
	"context"
	"net/http"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/internal/ops/adminapi"
	"github.com/troupe-go/troupe/internal/storage/storehealth"
	"github.com/troupe-go/troupe/management/doctor"
	"github.com/troupe-go/troupe/management/internal/health"
	"github.com/troupe-go/troupe/management/internal/sched"
)

// examination is a snapshot of a node's health: the results of its health checks and the doctor's
// findings. The metrics and the API report health from an examination; only the probe endpoints run
// the checks directly.
type examination struct {
	checks   health.Result
	findings []doctor.Finding
}

// examine runs the node's health checks and collects the doctor's findings, except for the rules
// named in accepted. It blocks for at most two seconds.
func examine(ctx context.Context, cl *cluster.Cluster, accepted []string) examination {
	node := health.Of(cl)
	node.Refresh(ctx)
	return examination{node.Latest(), doctor.Examine(cl, accepted...)}
}

// Overall states of a node, from best to worst.
const (
	statusOK       = "ok"
	statusWarning  = "warning"
	statusCritical = "critical"
)

func severityOf(critical bool) string {
	if critical {
		return statusCritical
	}
	return statusWarning
}

func (e examination) status() string {
	if len(e.findings) == 0 {
		return statusOK
	}
	return severityOf(e.findings[0].Critical)
}

func (e examination) findingBodies() []adminapi.Finding {
	all := []adminapi.Finding{}
	for _, f := range e.findings {
		all = append(all, adminapi.Finding(f))
	}
	return all
}

type doctorHandler struct {
	cl       *cluster.Cluster
	accepted []string
}

func (h doctorHandler) examine(r *http.Request) examination {
	return examine(r.Context(), h.cl, h.accepted)
}

func (h doctorHandler) list(w http.ResponseWriter, r *http.Request) {
	writeJSON(w, http.StatusOK, adminapi.Findings{Findings: h.examine(r).findingBodies()})
}

// health responds with the node's liveness, its readiness and the doctor's findings.
func (h doctorHandler) health(w http.ResponseWriter, r *http.Request) {
	e := h.examine(r)
	probe := func(failed []health.Failure) adminapi.Probe {
		return adminapi.Probe{OK: len(failed) == 0, Detail: health.Describe(failed)}
	}
	writeJSON(w, http.StatusOK, adminapi.Health{
		Node: h.cl.Self().Addr, Status: e.status(), Alive: probe(e.checks.Alive), Ready: probe(e.checks.NotReady()), Findings: e.findingBodies(),
	})
}

// examineAfter is the delay between a node becoming Up and the logging of the doctor's findings. It
// gives the node time to learn about the other members and to start its components.
const examineAfter = 10 * time.Second

// examined is an actor system extension that marks the doctor's startup check as scheduled. It
// ensures that the check runs only once, even if the node has several management servers.
type examined struct{}

// examineOnce starts the doctor's background sampling, and arranges for its findings to be logged
// once, when the node has been Up for the duration examineAfter. Only the first call for an actor
// system has an effect.
func (h doctorHandler) examineOnce() error {
	_, err := actor.Extension(h.cl.System(), func(sys *actor.System) (examined, error) {
		doctor.Examine(h.cl) // the first call starts the doctor's background sampling
		h.cl.OnMemberUp(func() {
			// A timer's function must not block, and the health checks may.
			sys.Clock().AfterFunc(examineAfter, func() { sched.Go(sys, h.logFindings) })
		})
		return examined{}, nil
	})
	return err
}

// logFindings logs the doctor's findings, unless the node's membership has ended.
func (h doctorHandler) logFindings() {
	if h.cl.Ended().IsOpen() {
		return
	}
	for _, f := range examine(context.Background(), h.cl, h.accepted).findings {
		// These two were already logged when they were detected.
		if f.Rule != storehealth.RuleLosesData && f.Rule != storehealth.RuleSettings {
			h.cl.System().Log().Warn().Str("rule", f.Rule).Str("cure", f.Cure).Msg(f.Problem)
		}
	}
}
