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
	"github.com/troupe-go/troupe/management/internal/sched"
)

// Messages that carry management requests between nodes. They use remoting instead of HTTP, because
// remoting already knows the addresses and identities of the other nodes, wherever their management
// servers listen.
type (
	// peerRequest is a management GET request that is sent to another node. Path is the escaped URL
	// path, and Query is the encoded query string.
	peerRequest struct{ Path, Query string }
	// peerChange is a management PUT request that is sent to another node.
	peerChange peerRequest
	// peerResponse is a node's HTTP response to a forwarded management request. Kind is the content
	// type.
	peerResponse struct {
		Status int
		Kind   string
		Body   []byte
	}
)

const (
	responderName = "management"
	// forwardTimeout is the default time to wait for another node's response. It exceeds
	// inspectTimeout, so that the other node can still report that an inspection timed out.
	forwardTimeout = 3 * time.Second
	maxResponse    = 4 << 20
	// maxResponseBody is the size limit for the body of a peerResponse, in bytes. It reserves 1 KiB
	// of maxResponse for the other fields.
	maxResponseBody = maxResponse - 1<<10
	maxPeerRequests = 16 // limit on concurrent requests from other nodes
)

func registerTypes(reg *codec.Registry) error {
	return errors.Join(
		codec.Register[peerRequest](reg, "troupe.management.Question.v1", codec.PermissionMember),
		codec.Register[peerChange](reg, "troupe.management.Change.v1", codec.PermissionMember),
		codec.Register[peerResponse](reg, "troupe.management.Reply.v1", codec.PermissionMember, codec.MaxSize(maxResponse)),
	)
}

// peers sends management requests to any member. Requests for this node are served directly.
type peers struct {
	cl     *cluster.Cluster
	routes routeTable
	writes bool // whether this node accepts forwarded write requests
	// tokenSource is the environment variable or flag that supplies this node's token, or "". Other
	// nodes probably run the same program, so errors about their token name it.
	tokenSource string
}

// serveLocally calls this node's HTTP handler for q and returns the recorded response. It serves
// only per-node routes, and refuses changes unless Config.Writes is set.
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

// recorder is an http.ResponseWriter that stores the response in memory.
type recorder struct {
	peerResponse
	header http.Header
	body   bytes.Buffer
}

func (w *recorder) Header() http.Header         { return w.header }
func (w *recorder) WriteHeader(status int)      { w.Status = status }
func (w *recorder) Write(b []byte) (int, error) { return w.body.Write(b) }

// ask sends the GET request q to the node at addr, which may be this node, and returns the
// response.
func (p *peers) ask(ctx context.Context, addr string, q peerRequest) (peerResponse, error) {
	return p.request(ctx, addr, http.MethodGet, q)
}

// request sends q to the node at addr, which may be this node, and returns the response. method
// must be GET or PUT.
func (p *peers) request(ctx context.Context, addr, method string, q peerRequest) (peerResponse, error) {
	if addr == p.cl.Self().Addr {
		return p.serveLocally(ctx, method, q), nil
	}
	if unreachable(p.cl, addr) {
		// Fail fast instead of waiting for the timeout.
		return peerResponse{}, fmt.Errorf("%s can't be reached", addr)
	}
	// Keep waiting even if the client disconnects. Otherwise the reply would become a dead letter.
	ctx, cancel := sched.WithTimeout(context.WithoutCancel(ctx), p.cl.System(), p.timeout(q))
	defer cancel()
	message := any(q)
	if method != http.MethodGet {
		message = peerChange(q)
	}
	r, err := actor.AskAs[peerResponse](ctx, p.cl.System().RefAt(addr, "/system/"+responderName), message)
	switch {
	case errors.Is(err, codec.ErrUnregistered):
		return r, fmt.Errorf("%s has no management with a %s: start one there, too", addr, p.tokenName())
	case err != nil:
		return r, fmt.Errorf("%s doesn't answer; the node may be frozen or overloaded, or have no management server with a %s: %w", addr, p.tokenName(), err)
	}
	if r.Status < 200 || r.Status > 599 { // net/http panics on an invalid status code
		return r, fmt.Errorf("%s answers with status %d, which HTTP doesn't have", addr, r.Status)
	}
	return r, nil
}

// forward sends r's method and parameters to path on the given node, and copies the response to w.
// Only GET requests are forwarded to other zones.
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
	query, _ := url.ParseQuery(q.Query) // the other node rejects a malformed query
	return forwardTimeout + found.duration(query)
}

// tokenName returns the term for the token in errors about other nodes.
func (p *peers) tokenName() string {
	if p.tokenSource == "" {
		return "token (" + tokenKey + ")"
	}
	return "token from " + p.tokenSource
}
