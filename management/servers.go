package management

import (
	"context"
	"net"
	"net/http"
	"net/url"

	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/clustered/ownaddr"
	"github.com/troupe-go/troupe/internal/ops/adminapi"
)

const serversPath = "/api/v1/servers"

// serversHandler reports where the members serve their management API, so that the dashboard can
// offer other members when its own node fails.
type serversHandler struct {
	cl    *cluster.Cluster
	peers *peers
	cfg   Config
}

// list responds with the management servers of all members. If the request has a node parameter, it
// has already been routed to that node, and list reports only the local server.
func (h serversHandler) list(w http.ResponseWriter, r *http.Request) {
	if r.FormValue("node") != "" {
		writeJSON(w, http.StatusOK, adminapi.Servers{Servers: []adminapi.Server{h.local()}, Unasked: []adminapi.NodeError{}})
		return
	}
	writeJSON(w, http.StatusOK, h.all(r.Context()))
}

func (h serversHandler) all(ctx context.Context) adminapi.Servers {
	answers, unasked := askMembers[adminapi.Servers](ctx, h.peers, serversPath)
	body := adminapi.Servers{Servers: []adminapi.Server{}, Unasked: unasked}
	for _, a := range answers {
		body.Servers = append(body.Servers, a.Servers...)
	}
	return body
}

func (h serversHandler) local() adminapi.Server {
	self := h.cl.Self().Addr
	s := adminapi.Server{Node: self, Journal: h.cfg.Journal != nil}
	if all := component.All[dashboardAddress](h.cl.System()); len(all) > 0 {
		s.URL, s.Local = all[0].url(self)
	}
	return s
}

// dashboardAddress is where a server from [Start] serves the dashboard. It is in the system's
// component registry while the server runs.
type dashboardAddress struct {
	advertised string
	encrypted  bool
}

// url returns the dashboard's URL, given the node's address in the cluster. local is true if the
// node is known on a network, but only its own machine can open the URL.
func (a dashboardAddress) url(node string) (_ string, local bool) {
	host, port, _ := net.SplitHostPort(a.advertised) // both addresses have been validated
	nodeHost, _, _ := net.SplitHostPort(node)
	if net.ParseIP(host).IsUnspecified() {
		host = nodeHost
	}
	u := url.URL{Scheme: "http", Host: net.JoinHostPort(host, port), Path: dashboardPath + "/"}
	if a.encrypted {
		u.Scheme = "https"
	}
	return u.String(), ownaddr.IsLoopback(u.Host) && !ownaddr.IsLoopback(node)
}
