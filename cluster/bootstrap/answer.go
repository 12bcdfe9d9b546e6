package bootstrap

import (
	"crypto/sha256"
	"crypto/subtle"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"

	"github.com/troupe-go/troupe/cluster/bootstrap/internal/core"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/gossip/memberdata"
)

// Path is the URL path at which a node answers bootstrap probes. Akka Management uses the same
// path.
const Path = "/bootstrap/seed-nodes"

// maxSeeds is the maximum number of members that the response to a probe lists as seed nodes.
const maxSeeds = 5

// answerBody is the JSON response to a bootstrap probe. Its first two fields are those of Akka
// Management, and the others are extensions.
type answerBody struct {
	SelfNode  string     `json:"selfNode"`
	SeedNodes []seedBody `json:"seedNodes"`

	SelfNodeUID   uint64   `json:"selfNodeUid"`
	Member        bool     `json:"member"`
	JoinOnly      bool     `json:"joinOnly"`
	ContactPoints []string `json:"contactPoints"`
}

type seedBody struct {
	Node    string   `json:"node"`
	NodeUID uint64   `json:"nodeUid"`
	Status  string   `json:"status"`
	Roles   []string `json:"roles"`
}

// joinable holds the statuses in which a member can serve as a seed node, each with its name in
// Akka's JSON.
var joinable = map[membership.Status]string{membership.Joining: "Joining", membership.WeaklyUp: "WeaklyUp", membership.Up: "Up"}

// ServeHTTP answers another node's bootstrap probe. A member responds with seed nodes, and any
// other node with the contact points that it knows.
func (b *Bootstrap) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch {
	case b.cfg.Token != "" && !b.authorized(r):
		w.Header().Set("WWW-Authenticate", "Bearer")
		http.Error(w, "send the token as Authorization: Bearer …", http.StatusUnauthorized)
		return
	case b.cl.Ended().IsOpen():
		http.Error(w, "this node has ended", http.StatusServiceUnavailable)
		return
	}
	// Record the prober's contact point. This is how nodes learn of each other when their lookups
	// are incomplete.
	if from := r.URL.Query().Get("from"); memberdata.ValidAddr(from) == nil && !b.settled() {
		b.discoverer.Tell(askedBy{from})
	}
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Cache-Control", "no-store")
	_ = json.NewEncoder(w).Encode(b.body(b.cl.State())) // fails only if the client has disconnected
}

// authorized reports whether r carries the configured token. The comparison takes constant time, so
// its duration reveals nothing about the token.
func (b *Bootstrap) authorized(r *http.Request) bool {
	got, want := sha256.Sum256([]byte(r.Header.Get("Authorization"))), sha256.Sum256([]byte("Bearer "+b.cfg.Token))
	return subtle.ConstantTimeCompare(got[:], want[:]) == 1
}

func (b *Bootstrap) body(v membership.View) answerBody {
	name := func(n membership.Node) string { return "troupe://" + b.cl.Scope() + "@" + n.Addr }
	self := b.cl.Self()
	body := answerBody{
		SelfNode: name(self), SeedNodes: []seedBody{}, SelfNodeUID: self.UID,
		Member: v.SelfMember().Status != membership.Removed, JoinOnly: b.cfg.JoinOnly, ContactPoints: []string{},
	}
	if !body.Member {
		body.ContactPoints = append(body.ContactPoints, *b.known.Load()...)
		return body
	}
	for _, m := range append([]membership.Member{v.SelfMember()}, v.Members()...) {
		status, ok := joinable[m.Status]
		if ok && len(body.SeedNodes) < maxSeeds && (m.Node != self || len(body.SeedNodes) == 0) {
			body.SeedNodes = append(body.SeedNodes, seedBody{name(m.Node), m.UID, status, append([]string{}, m.Roles...)})
		}
	}
	return body
}

// answer converts the response to a probe into the protocol core's type. It returns an error if the
// response isn't from a Troupe node's bootstrap handler.
func (a answerBody) answer() (core.Answer, error) {
	cluster, addr, err := parseNode(a.SelfNode)
	if err != nil {
		return core.Answer{}, err
	}
	if a.SelfNodeUID == 0 {
		return core.Answer{}, fmt.Errorf("its answer has no selfNodeUid: serve a Bootstrap there")
	}
	out := core.Answer{Node: membership.Node{Addr: addr, UID: a.SelfNodeUID}, Cluster: cluster, Member: a.Member, JoinOnly: a.JoinOnly}
	for _, s := range a.SeedNodes {
		_, seed, err := parseNode(s.Node)
		if err != nil {
			return core.Answer{}, err
		}
		out.Seeds = append(out.Seeds, seed)
	}
	for _, p := range a.ContactPoints {
		if memberdata.ValidAddr(p) == nil {
			out.Points = append(out.Points, p)
		}
	}
	return out, nil
}

// parseNode returns the cluster and the address in a name like troupe://shop@10.0.0.1:2551.
func parseNode(name string) (cluster, addr string, err error) {
	_, rest, _ := strings.Cut(name, "://")
	cluster, addr, _ = strings.Cut(rest, "@")
	if err := memberdata.ValidAddr(addr); err != nil {
		return "", "", fmt.Errorf("its answer names no node: %w", err)
	}
	return cluster, addr, nil
}
