package management

import (
	"net/http"
	"strconv"

	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/internal/ops/adminapi"
)

type associationsHandler struct{ cl *cluster.Cluster }

// list responds with the traffic statistics between this node and each of its peers.
func (h associationsHandler) list(w http.ResponseWriter, _ *http.Request) {
	body := adminapi.Associations{Associations: []adminapi.Association{}}
	for _, p := range h.cl.Remote().PeerStats() {
		a := adminapi.Association{
			Node: p.Addr, Sent: p.Sent, Received: p.Received, SentBytes: p.SentBytes, ReceivedBytes: p.ReceivedBytes,
			Queued: p.Queued, QueuedBytes: p.QueuedBytes, Unacknowledged: p.Unacknowledged, Dropped: map[string]uint64{},
			Lost: p.Lost, Reconnects: p.Reconnects, Failed: p.Failed, OtherTypes: p.OtherTypes,
		}
		if p.UID != 0 {
			a.UID = strconv.FormatUint(p.UID, 10)
		}
		for reason, n := range p.Dropped {
			a.Dropped[reason.String()] = n
		}
		body.Associations = append(body.Associations, a)
	}
	writeJSON(w, http.StatusOK, body)
}
