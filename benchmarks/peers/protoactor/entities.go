package main

import (
	"net/netip"
	"strings"

	"github.com/asynkron/protoactor-go/cluster"
	"github.com/asynkron/protoactor-go/cluster/identitylookup/disthash"

	"github.com/troupe-go/troupe/benchmarks/peers/internal/contender"
	"github.com/troupe-go/troupe/benchmarks/peers/internal/message"
)

const kind = "counter"

// hostEntities starts a cluster with one member, and returns that member as id@address.
func (p *peer) hostEntities() string {
	p.newCluster("").StartMember()
	return p.sys.ID + "@" + p.sys.Address()
}

// Entities joins as a client, so that no entity starts in this process.
func (p *peer) Entities(host string) (contender.AskEntity, error) {
	c := p.newCluster(soleMember(host))
	c.StartClient()
	return func(id string, n int) (int, error) {
		return message.ValueOf(c.Request(id, kind, &message.Number{Value: int64(n)}))
	}, nil
}

func (p *peer) newCluster(member soleMember) *cluster.Cluster {
	kinds := cluster.WithKinds(cluster.NewKind(kind, p.counters))
	return cluster.New(p.sys, cluster.Configure("bench", member, disthash.New(), onLoopback(), kinds))
}

// soleMember is a provider of membership that needs no discovery service. Its value is the cluster's
// only member as id@address, or empty if that is this process.
type soleMember string

func (m soleMember) StartClient(c *cluster.Cluster) error { return m.StartMember(c) }
func (soleMember) Shutdown(bool) error                    { return nil }

func (m soleMember) StartMember(c *cluster.Cluster) error {
	id, text, given := strings.Cut(string(m), "@")
	if !given {
		id, text = c.ActorSystem.ID, c.ActorSystem.Address()
	}
	addr, err := netip.ParseAddrPort(text)
	if err != nil {
		return err
	}
	c.MemberList.UpdateClusterTopology([]*cluster.Member{{Id: id, Host: addr.Addr().String(), Port: int32(addr.Port()), Kinds: []string{kind}}})
	return nil
}
