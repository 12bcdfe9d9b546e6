package management

import (
	"net/http"
	"strconv"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/ops/adminapi"
)

type leasesHandler struct{ sys *actor.System }

func (h leasesHandler) list(w http.ResponseWriter, _ *http.Request) {
	body := adminapi.Leases{Leases: []adminapi.Lease{}}
	for _, created := range component.All[*lease.Lease](h.sys) {
		l := created.State()
		b := adminapi.Lease{Name: l.Name, Held: l.Held, HeldBy: l.HeldBy}
		if l.Held {
			until := l.Until.UTC()
			b.Token, b.Until = strconv.FormatUint(uint64(l.Token), 10), &until
		}
		body.Leases = append(body.Leases, b)
	}
	writeJSON(w, http.StatusOK, body)
}
