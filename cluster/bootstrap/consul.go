package bootstrap

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strconv"

	"github.com/troupe-go/troupe/internal/ops/platform"
	"github.com/troupe-go/troupe/internal/ops/setting"
)

// Consul finds contact points in Consul's catalog. It returns all instances of a service, healthy
// or not, because nodes must find each other before they are ready. The instances have to be
// registered externally, for example by the agent's configuration or by Nomad. Dead instances must
// be removed; use Consul's DeregisterCriticalServiceAfter for that.
type Consul struct {
	// Service is the name of the service in Consul. It is required.
	Service string
	// Tag restricts the lookup to the service instances with this tag. Default: all.
	Tag string
	// Port is the port of the contact points. Default: the port with which each instance is
	// registered.
	Port uint16
	// API is the address of a Consul agent. Default "http://127.0.0.1:8500".
	API string
	// TokenFile is a file with the token for Consul. It is read for each lookup. The token
	// needs service:read for the service, and node:read. Default: no token.
	TokenFile string
	// TLS configures a connection over https, such as a certificate for this client. Default:
	// the authorities that the system trusts.
	TLS *tls.Config
}

// instance holds the fields that this package needs from one entry of Consul's /v1/health/service
// response.
type instance struct {
	Node struct {
		Address string
	}
	Service struct {
		Address string // the instance's address; if empty, Node.Address applies
		Port    uint16
	}
}

// ContactPoints returns one contact point for each instance of the service in Consul.
func (c Consul) ContactPoints(ctx context.Context) ([]string, error) {
	found, err := c.instances(ctx)
	if err != nil {
		return nil, fmt.Errorf("consul: %w", err)
	}
	var all []string
	for _, i := range found {
		host, port := cmp.Or(i.Service.Address, i.Node.Address), cmp.Or(c.Port, i.Service.Port)
		if host == "" || port == 0 {
			return nil, fmt.Errorf("consul: service %s is registered without an address or a port; Port can replace the latter", c.Service)
		}
		all = append(all, net.JoinHostPort(host, strconv.Itoa(int(port))))
	}
	return all, nil
}

func (c Consul) instances(ctx context.Context) ([]instance, error) {
	if c.Service == "" {
		return nil, errors.New("Service is missing")
	}
	client, err := platform.NewClient(cmp.Or(c.API, "http://127.0.0.1:8500"), platform.Transport(c.TLS))
	if err != nil {
		return nil, err
	}
	defer client.Close()
	request := platform.Request{Method: http.MethodGet, Path: "/v1/health/service/" + url.PathEscape(c.Service)}
	if c.Tag != "" {
		request.Path += "?" + url.Values{"tag": {c.Tag}}.Encode()
	}
	if c.TokenFile != "" {
		token, err := setting.ReadToken(c.TokenFile)
		if err != nil {
			return nil, err
		}
		request.Header = map[string]string{"X-Consul-Token": token}
	}
	var found []instance
	header, err := client.Do(ctx, request, &found)
	if err == nil {
		err = c.incomplete(header, len(found))
	}
	return found, err
}

// incomplete returns an error if the response header shows that Consul's list may be missing
// instances. Consul responds with 200 even if its ACLs hide instances, and reports the filtering
// only to callers with a token.
func (c Consul) incomplete(header http.Header, instances int) error {
	switch {
	case header.Get("X-Consul-Results-Filtered-By-ACLs") == "true":
		return fmt.Errorf("the token doesn't show all instances of %s: it needs service:read for it, and node:read", c.Service)
	case instances > 0:
		return nil
	case c.TokenFile == "" && header.Get("X-Consul-Default-ACL-Policy") == "deny":
		return fmt.Errorf("no instance of %s is visible without a token, and the ACLs deny by default: "+
			"set TokenFile to a token with service:read for the service, and node:read", c.Service)
	case header.Get("X-Consul-KnownLeader") == "false":
		return fmt.Errorf("a server without a leader lists no instance of %s: repair the servers of Consul", c.Service)
	}
	return nil
}
