package gateway_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/client/gateway"
	"github.com/troupe-go/troupe/internal/testing/testca"
	"github.com/troupe-go/troupe/remote"
	"github.com/troupe-go/troupe/remote/transport"
)

func TestAGatewayIsRefusedIfItsClientsCouldJoinTheCluster(t *testing.T) {
	ours, theirs := testca.New("127.0.0.1", "n1.shop.internal"), testca.New()
	own := ours.Issue()
	secret, err := remote.NewSecret([]byte("only-the-nodes-of-the-shop-know-this-secret"))
	require.NoError(t, err)
	type authorities = []*testca.Authority
	port := func(trusted authorities, allow ...string) *transport.TCP {
		pool := x509.NewCertPool()
		for _, a := range trusted {
			pool.AddCert(a.Certificate())
		}
		return &transport.TCP{TLS: &transport.TLS{
			Certificate: func() (*tls.Certificate, error) { return own, nil },
			Authorities: func() (*x509.CertPool, error) { return pool, nil },
			Allow:       allow,
		}}
	}
	const nodeNames, partnerNames = "*.shop.internal", "*.partner.test"
	one, other, both := authorities{ours}, authorities{theirs}, authorities{ours, theirs}
	named := func(name string, class remote.Class) remote.Access {
		return remote.Access{Certificates: []remote.CertificateClass{{Name: name, Class: class}}}
	}
	for name, c := range map[string]struct {
		nodes   remote.Config
		clients *transport.TCP
		refused bool
	}{
		"one authority":                    {remote.Config{Transport: port(one)}, port(one), true},
		"only the gateway lists names":     {remote.Config{Transport: port(one)}, port(one, partnerNames), true},
		"both list the same names":         {remote.Config{Transport: port(one, nodeNames)}, port(one, nodeNames), true},
		"the nodes trust both authorities": {remote.Config{Transport: port(both)}, port(other), true},
		"other names are members too":      {remote.Config{Transport: port(one), Access: named(nodeNames, remote.Member)}, port(one), true},
		"a wildcard covers the clients":    {remote.Config{Transport: port(one, nodeNames)}, port(one, "Till.shop.internal"), true},
		"a network covers them":            {remote.Config{Transport: port(one, "10.0.0.0/8")}, port(one, "10.1.0.0/16", "10.2.0.1"), true},
		"a prefix covers their URIs":       {remote.Config{Transport: port(one, "spiffe://shop/*")}, port(one, "spiffe://shop/tills/*"), true},
		"their network is larger":          {remote.Config{Transport: port(one, "10.0.0.0/16")}, port(one, "10.0.0.0/8"), false},
		"their prefix is shorter":          {remote.Config{Transport: port(one, "spiffe://shop/nodes/*")}, port(one, "spiffe://shop/*"), false},
		"two authorities":                  {remote.Config{Transport: port(one)}, port(other), false},
		"the gateway trusts both":          {remote.Config{Transport: port(one)}, port(both), false},
		"the nodes list their names":       {remote.Config{Transport: port(one, nodeNames)}, port(one), false},
		"each lists its own names":         {remote.Config{Transport: port(one, nodeNames)}, port(one, partnerNames), false},
		"partners have a lower class":      {remote.Config{Transport: port(one), Access: named(partnerNames, remote.Observer)}, port(one), false},
		"members also need a secret":       {remote.Config{Transport: port(one), Secrets: []remote.Secret{secret}}, port(one), false},
	} {
		for _, order := range []string{"remoting first", "gateway first"} {
			t.Run(name+"/"+order, func(t *testing.T) {
				sys := newSystem(t, "shop")
				defer func() { require.NoError(t, sys.Stop(context.Background())) }()
				c.nodes.Listen = "127.0.0.1:0"
				first := func() error { _, err := remote.Start(sys, c.nodes); return err }
				second := func() error {
					_, err := gateway.Start(sys, gateway.Config{Listen: "127.0.0.1:0", Transport: c.clients})
					return err
				}
				if order == "gateway first" {
					first, second = second, first
				}
				err := errors.Join(first(), second())
				if c.refused {
					require.ErrorContains(t, err, "every client of the gateway could join the cluster")
				} else {
					require.NoError(t, err)
				}
			})
		}
	}
}
