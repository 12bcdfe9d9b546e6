package etcdv3

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"time"

	"github.com/troupe-go/troupe/cluster/lease"
)

// Config configures a [Store]. The zero value uses an etcd on this machine.
type Config struct {
	// Endpoints are the addresses of etcd's members, such as "https://10.0.0.1:2379". Name all of
	// them. An address without a scheme uses https if TLS is set. Default "127.0.0.1:2379".
	Endpoints []string
	// Prefix is the prefix of the etcd keys that store the leases. Default "troupe/lease/".
	Prefix string
	// User is the etcd user name, which needs permission to read and write the keys. Default: the
	// common name of the client certificate in TLS, or no user.
	User string
	// PasswordFile is a file with the password of User. It is read whenever User signs in.
	PasswordFile string
	// TLS configures connections over https, such as a certificate for this client. Default:
	// the authorities that the system trusts.
	TLS *tls.Config
	// Timeout limits the duration of an operation, including its retries. Default 4.5 s. Keep it
	// just below the Timeout of the leases, so that their errors report the underlying cause
	// instead of a plain timeout. If a member of etcd doesn't answer within a quarter of Timeout,
	// the store tries another member.
	Timeout time.Duration
}

// Open calls [New] and returns the result as a [lease.Store]. It has the signature that config.As
// requires.
func (c Config) Open() (lease.Store, error) {
	s, err := New(c)
	if err != nil {
		return nil, err
	}
	return s, nil
}

// resolved returns the configuration with its defaults, and with a scheme in each endpoint.
func (c Config) resolved() (Config, error) {
	if (c.User == "") != (c.PasswordFile == "") {
		return c, errors.New("give both a user and a file with the password, or neither")
	}
	if c.Timeout < 0 {
		return c, fmt.Errorf("the Timeout %v is negative: want a positive time, or 0 for the default", c.Timeout)
	}
	c.Prefix, c.Timeout = cmp.Or(c.Prefix, "troupe/lease/"), cmp.Or(c.Timeout, 4500*time.Millisecond)
	given, implied := c.Endpoints, "http://"
	if len(given) == 0 {
		given = []string{"127.0.0.1:2379"}
	}
	if c.TLS != nil {
		implied = "https://"
	}
	c.Endpoints = nil
	for _, endpoint := range given {
		full := strings.TrimSuffix(strings.TrimSpace(endpoint), "/")
		if !strings.Contains(full, "://") {
			full = implied + full
		}
		u, err := url.Parse(full)
		switch {
		case strings.Contains(full, "@"):
			return c, errors.New("an endpoint contains a user: set User and PasswordFile instead")
		case err != nil || u.Hostname() == "" || u.Port() == "" || u.Path != "" || u.Scheme != "http" && u.Scheme != "https":
			return c, fmt.Errorf("endpoint %q: want one like https://10.0.0.1:2379", endpoint)
		case len(c.Endpoints) > 0 && !strings.HasPrefix(c.Endpoints[0], u.Scheme+"://"):
			// The client would use the scheme of the first endpoint for all.
			return c, fmt.Errorf("endpoints %s and %s: want http for all, or https for all", c.Endpoints[0], full)
		}
		c.Endpoints = append(c.Endpoints, u.Scheme+"://"+u.Host)
	}
	return c, nil
}
