package management

import (
	"context"
	"net/http"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/internal/clustered/diagnoses"
	"github.com/troupe-go/troupe/internal/ops/adminapi"
	"github.com/troupe-go/troupe/management/doctor"
	"github.com/troupe-go/troupe/management/internal/health"
)

// examination is the health of a node at one time. All views but the probes are made from one.
type examination struct {
	checks   health.Result
	findings []doctor.Finding
}

// examine runs the checks of a node, and asks the doctor. It blocks for two seconds at most.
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

// health answers with the probes and the findings together.
func (h doctorHandler) health(w http.ResponseWriter, r *http.Request) {
	e := h.examine(r)
	probe := func(failed []health.Failure) adminapi.Probe {
		return adminapi.Probe{OK: len(failed) == 0, Detail: health.Describe(failed)}
	}
	writeJSON(w, http.StatusOK, adminapi.Health{
		Node: h.cl.Self().Addr, Status: e.status(), Alive: probe(e.checks.Alive), Ready: probe(e.checks.NotReady()), Findings: e.findingBodies(),
	})
}

// examineAfter is when a new member is examined. By then it knows the others, and what
// starts with it has started.
const examineAfter = 10 * time.Second

// examined says that the node is examined after its start, which happens once, however
// many management servers it has.
type examined struct{}

// examineOnce logs what the doctor finds when the node has been up for a while.
func (h doctorHandler) examineOnce() error {
	_, err := actor.Extension(h.cl.System(), func(sys *actor.System) (examined, error) {
		doctor.Examine(h.cl) // from now on, the doctor samples the node
		h.cl.OnMemberUp(func() {
			sys.Clock().AfterFunc(examineAfter, func() {
				if h.cl.Ended().IsOpen() {
					return
				}
				for _, f := range examine(context.Background(), h.cl, h.accepted).findings {
					if f.Rule != diagnoses.RuleLosesData && f.Rule != diagnoses.RuleSettings { // logged when they are found
						sys.Log().Warn().Str("rule", f.Rule).Str("cure", f.Cure).Msg(f.Problem)
					}
				}
			})
		})
		return examined{}, nil
	})
	return err
}
