package bootstrap

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/troupe-go/troupe/internal/gossip/memberdata"
	"github.com/troupe-go/troupe/internal/ops/platform"
)

// Etcd finds contact points in etcd, version 3.4 or later. The value of each key below Prefix is
// one contact point, such as "10.0.0.4:8558". Each node adds its own with [Etcd.Register]. Don't
// change the fields after the first use.
type Etcd struct {
	// Prefix is the prefix of the etcd keys that hold the contact points, such as
	// "/shop/contact-points/". It is required.
	Prefix string
	// Endpoints are the addresses of etcd's members. If one doesn't answer, the next is
	// asked. Default "http://127.0.0.1:2379".
	Endpoints []string
	// User and PasswordFile give the credentials for etcd. Default: etcd without authentication.
	User, PasswordFile string
	// TLS configures connections over https, such as a certificate for this client. Default:
	// the authorities that the system trusts.
	TLS *tls.Config

	transport http.RoundTripper // replaces the HTTP transport in tests; otherwise nil
	ttl       time.Duration     // TTL of registered keys in tests; 0 means registeredFor

	once sync.Once
	// client is reused for all requests, because signing in costs etcd far more than a lookup.
	client    *platform.Etcd
	configErr error // error from creating the client with invalid settings
}

// ContactPoints returns the values of all keys below e.Prefix. A value that isn't an address is an
// error.
func (e *Etcd) ContactPoints(ctx context.Context) ([]string, error) {
	found, err := e.list(ctx)
	if err != nil {
		return nil, fmt.Errorf("etcd: %w", err)
	}
	var all []string
	for _, pair := range found {
		addr := strings.TrimSpace(string(pair.Value))
		if err := memberdata.ValidAddr(addr); err != nil {
			return nil, fmt.Errorf("etcd: key %s: %w", pair.Key, err)
		}
		all = append(all, addr)
	}
	return all, nil
}

func (e *Etcd) list(ctx context.Context) ([]platform.Pair, error) {
	client, err := e.connect()
	if err != nil {
		return nil, err
	}
	defer client.Close()
	return client.List(ctx, e.Prefix)
}

// connect returns the etcd client, which it creates at the first call.
func (e *Etcd) connect() (*platform.Etcd, error) {
	e.once.Do(func() {
		if e.Prefix == "" {
			e.configErr = errors.New("Prefix is missing: without it, all keys would be contact points")
			return
		}
		transport := e.transport
		if transport == nil {
			transport = platform.Transport(e.TLS)
		}
		e.client, e.configErr = platform.NewEtcd(e.Endpoints, transport, e.User, e.PasswordFile)
	})
	return e.client, e.configErr
}
