package management

import (
	"net/http"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/internal/adminapi"
	"github.com/troupe-go/troupe/management/doctor"
)

// doctorHandler serves the findings of the doctor.
type doctorHandler struct {
	cl       *cluster.Cluster
	accepted []string
}

func (h doctorHandler) findings() []doctor.Finding { return doctor.Examine(h.cl, h.accepted...) }

func (h doctorHandler) list(w http.ResponseWriter, _ *http.Request) {
	body := adminapi.Findings{Findings: []adminapi.Finding{}}
	for _, f := range h.findings() {
		body.Findings = append(body.Findings, adminapi.Finding(f))
	}
	writeJSON(w, http.StatusOK, body)
}

// examineAfter is when a new member is examined. By then it knows the others, and what
// starts with it has started.
const examineAfter = 10 * time.Second

// examined says that the node is examined after its start, which happens once, however
// many managements it has.
type examined struct{}

// examineOnce logs what the doctor finds when the node has been up for a while.
func (h doctorHandler) examineOnce() error {
	_, err := actor.Extension(h.cl.System(), func(sys *actor.System) (examined, error) {
		h.findings() // from now on, the doctor notices actors that block
		h.cl.OnMemberUp(func() {
			sys.Clock().AfterFunc(examineAfter, func() {
				if h.cl.Ended().IsOpen() {
					return
				}
				for _, f := range h.findings() {
					sys.Log().Warn().Str("rule", f.Rule).Str("cure", f.Cure).Msg(f.Problem)
				}
			})
		})
		return examined{}, nil
	})
	return err
}
