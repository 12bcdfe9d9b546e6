package components_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/client"
	"github.com/troupe-go/troupe/client/gateway"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/bootstrap"
	"github.com/troupe-go/troupe/cluster/lease/etcd"
	"github.com/troupe-go/troupe/internal/testing/testca"
	"github.com/troupe-go/troupe/management/doctor"
	"github.com/troupe-go/troupe/remote/transport"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/singleton"
	"github.com/troupe-go/troupe/testkit"
	"github.com/troupe-go/troupe/testkit/memnet"
)

func TestTheCertificatesOfAllComponentsAreReported(t *testing.T) {
	// Only the intermediate certificate of the chain expires.
	ca := testca.New("127.0.0.1")
	intermediate := ca.Intermediate(testca.Until(time.Now().Add(24 * time.Hour)))
	chain := intermediate.Issue(testca.Until(time.Now().Add(1000 * time.Hour)))
	chain.Certificate = append(chain.Certificate, intermediate.Certificate().Raw)
	config := &tls.Config{Certificates: []tls.Certificate{*chain}}
	secure := &transport.TCP{TLS: &transport.TLS{
		Certificate: func() (*tls.Certificate, error) { return chain, nil },
		Authorities: func() (*x509.CertPool, error) { return ca.Pool(), nil },
	}}
	platform := httptest.NewServer(http.NotFoundHandler()) // so the node never joins
	defer platform.Close()
	leases, err := etcd.New(etcd.Config{Endpoints: []string{platform.URL}, TLS: config})
	require.NoError(t, err)
	defer leases.Close()

	log := testkit.Logger(t)
	sys, err := actor.NewSystem("shop", actor.Config{Logger: &log})
	require.NoError(t, err)
	defer func() { require.NoError(t, sys.Stop(context.Background())) }()
	cfg := cluster.Config{Listen: "a:1", Advertise: "a:1", Lease: cluster.Lease{Store: leases}}
	cfg.Bootstrap = bootstrap.Config{Discovery: bootstrap.Consul{API: platform.URL, Service: "shop", TLS: config}, TLS: config}
	cfg.Remote.Transport = memnet.New().Node("a:1")
	cl, err := cluster.Open(sys, cfg)
	require.NoError(t, err)
	_, err = singleton.Start(cl, singleton.Config[any]{Name: "clock", Lease: leases, New: func() actor.Receiver[any] { return spectator{} }})
	require.NoError(t, err)
	_, err = sharding.Start(cl, sharding.Config[any]{
		Name: "cart", Leases: leases, New: func(*sharding.Entity) actor.Receiver[any] { return spectator{} },
	})
	require.NoError(t, err)
	g, err := gateway.Start(sys, gateway.Config{Listen: "127.0.0.1:0", Transport: secure})
	require.NoError(t, err)
	c, err := client.Start(sys, client.Config{Contacts: []string{g.Addr()}, Transport: secure})
	require.NoError(t, err)

	await := func(reported bool, components ...string) {
		for _, component := range components {
			require.Eventually(t, func() bool {
				for _, f := range doctor.Examine(cl) {
					if f.Rule == "certificate" {
						return strings.Contains(f.Problem, "the certificate of "+component) == reported
					}
				}
				return false
			}, patience, 10*time.Millisecond, component)
		}
	}
	await(true, "bootstrap", "discovery", "the cluster's lease store", "the lease store of clock", "the lease store of cart")
	await(true, "the gateway", "the client")
	require.NoError(t, c.Close(t.Context()))
	require.NoError(t, g.Close(t.Context()))
	await(false, "the gateway", "the client")
}
