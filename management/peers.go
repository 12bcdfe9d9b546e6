package management

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/codec"
)

// Nodes ask each other through remoting, not HTTP: it knows where the others are and who
// they are, whatever their management listens on.
type (
	// peerRequest asks the management of another node for one of its answers. Path is the path of a
	// request as it was sent, and Query its query.
	peerRequest struct{ Path, Query string }
	// peerChange is a request that asks the other node to change something about itself.
	peerChange peerRequest
	// peerResponse has an HTTP status, a content type, and a body.
	peerResponse struct {
		Status int
		Kind   string
		Body   []byte
	}
)

const (
	responderName  = "management"
	forwardTimeout = 3 * time.Second // more than inspectTimeout
	maxResponse    = 4 << 20
	// maxResponseBody leaves room for the rest of a reply.
	maxResponseBody = maxResponse - 1<<10
	maxPeerRequests = 16 // that a node answers at the same time
)

func registerTypes(reg *codec.Registry) error {
	return errors.Join(
		codec.Register[peerRequest](reg, "troupe.management.Question.v1", codec.PermissionMember),
		codec.Register[peerChange](reg, "troupe.management.Change.v1", codec.PermissionMember),
		codec.Register[peerResponse](reg, "troupe.management.Reply.v1", codec.PermissionMember, codec.MaxSize(maxResponse)),
	)
}

// peers sends requests to the management of any member, this node included.
type peers struct {
	cl     *cluster.Cluster
	routes routeTable
	writes bool // whether other nodes may change this node
}

// serveLocally handles a request as the route would over HTTP. Only routes about
// a single node can be asked for.
func (p *peers) serveLocally(ctx context.Context, method string, q peerRequest) peerResponse {
	w := &recorder{header: http.Header{}, peerResponse: peerResponse{Status: http.StatusOK}}
	r, err := http.NewRequestWithContext(ctx, method, q.Path+"?"+q.Query, http.NoBody)
	if err == nil {
		err = readForm(r, false)
	}
	if err != nil {
		return peerResponse{Status: http.StatusBadRequest, Body: []byte(err.Error())}
	}
	found, rest := p.routes.find(q.Path)
	switch {
	case found == nil || !found.perNode || found.handlers[method] == nil:
		writeError(w, r, http.StatusNotFound, "this node doesn't answer other nodes here")
	case method != http.MethodGet && !p.writes:
		writeError(w, r, http.StatusForbidden, p.cl.Self().Addr+" was started without writes"+howToAllowWrites)
	default:
		r.SetPathValue(pathRestKey, rest)
		found.handlers[method](w, r)
	}
	w.Kind, w.Body = w.header.Get("Content-Type"), w.body.Bytes()
	return w.peerResponse
}

// recorder is a response that stays in memory.
type recorder struct {
	peerResponse
	header http.Header
	body   bytes.Buffer
}

func (w *recorder) Header() http.Header         { return w.header }
func (w *recorder) WriteHeader(status int)      { w.Status = status }
func (w *recorder) Write(b []byte) (int, error) { return w.body.Write(b) }

// ask returns the answer of the node at addr, which may be this one.
func (p *peers) ask(ctx context.Context, addr string, q peerRequest) (peerResponse, error) {
	return p.request(ctx, addr, http.MethodGet, q)
}

// request is ask for GET, and makes the node change something for PUT.
func (p *peers) request(ctx context.Context, addr, method string, q peerRequest) (peerResponse, error) {
	if addr == p.cl.Self().Addr {
		return p.serveLocally(ctx, method, q), nil
	}
	if unreachable(p.cl, addr) {
		return peerResponse{}, fmt.Errorf("%s can't be reached", addr) // asking it would only take time
	}
	// If the client goes, this waits nevertheless: the answer would become a dead letter.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), p.timeout(q))
	defer cancel()
	message := any(q)
	if method != http.MethodGet {
		message = peerChange(q)
	}
	r, err := actor.AskAs[peerResponse](ctx, p.cl.System().RefAt(addr, "/system/"+responderName), message)
	switch {
	case errors.Is(err, codec.ErrUnregistered):
		return r, fmt.Errorf("%s has no management with a Token: start one there, too", addr)
	case err != nil:
		return r, fmt.Errorf("%s doesn't answer; the node may be frozen or overloaded, or have no management server with a Token: %w", addr, err)
	}
	if r.Status < 200 || r.Status > 599 { // which net/http would panic at
		return r, fmt.Errorf("%s answers with status %d, which HTTP doesn't have", addr, r.Status)
	}
	return r, nil
}

// forward answers a request with the answer of another node.
func (p *peers) forward(w http.ResponseWriter, r *http.Request, node, path string) {
	addr, ok := findNode(p.cl, node)
	switch {
	case ok:
	case !slices.Contains(nodesOfAllZones(p.cl), addr):
		writeError(w, r, http.StatusNotFound, "there is no member "+node)
		return
	case r.Method != http.MethodGet:
		writeError(w, r, http.StatusNotFound, "there is no member "+node+" in this zone: send changes to a node of its own zone")
		return
	}
	got, err := p.request(r.Context(), addr, r.Method, peerRequest{path, r.Form.Encode()})
	if err != nil {
		writeError(w, r, http.StatusBadGateway, err.Error())
		return
	}
	w.Header().Set("Content-Type", got.Kind)
	w.WriteHeader(got.Status)
	_, _ = w.Write(got.Body)
}

// timeout returns how long another node may take to respond.
func (p *peers) timeout(q peerRequest) time.Duration {
	found, _ := p.routes.find(q.Path)
	if found == nil || found.duration == nil {
		return forwardTimeout
	}
	query, _ := url.ParseQuery(q.Query) // the other node refuses what is wrong
	return forwardTimeout + found.duration(query)
}
