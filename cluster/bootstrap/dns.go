package bootstrap

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"strings"
)

// DNS finds contact points in the domain name system.
type DNS struct {
	// Name is the name to look up, such as "shop.default.svc.cluster.local", or for SRV
	// records "_bootstrap._tcp.shop.default.svc.cluster.local".
	Name string
	// Port is the port of the contact points. Default 0: the ports are taken from the SRV records
	// of Name.
	Port uint16
	// Network is "ip4" or "ip6" to use only the addresses of that family. Default: both. Set it if
	// nodes have addresses on which they don't listen.
	Network string
	// Resolver performs the DNS queries. Default: Go's own resolver, which doesn't cache.
	Resolver Resolver
}

// Resolver is the subset of the methods of [net.Resolver] that [DNS] uses.
type Resolver interface {
	// LookupSRV returns the SRV records of name if service and proto are empty.
	LookupSRV(ctx context.Context, service, proto, name string) (cname string, records []*net.SRV, err error)
	// LookupNetIP returns the addresses of host. network is "ip", "ip4" or "ip6".
	LookupNetIP(ctx context.Context, network, host string) ([]netip.Addr, error)
}

// ContactPoints returns one contact point for each address that d.Name resolves to. A name that
// doesn't exist yields an empty list instead of an error, because in Kubernetes a service's name
// exists only once its first pod has started. The failure of a name server is an error.
func (d DNS) ContactPoints(ctx context.Context) ([]string, error) {
	// The resolver reports a malformed name as a name that doesn't exist.
	if _, err := netip.ParseAddr(d.Name); err != nil && (d.Name == "" || strings.ContainsAny(d.Name, ":/, \t\r\n")) {
		return nil, fmt.Errorf("dns: Name %q: want one name such as shop.example.com, and the port in Port", d.Name)
	}
	if d.Resolver == nil {
		d.Resolver = &net.Resolver{PreferGo: true}
	}
	if d.Network == "" {
		d.Network = "ip"
	}
	if d.Port != 0 {
		return d.addresses(ctx, d.Name, d.Port)
	}
	_, records, err := d.Resolver.LookupSRV(ctx, "", "", d.Name)
	if strict := d.strict(); strict != nil && isNotFound(err) {
		_, records, err = strict.LookupSRV(ctx, "", "", d.Name)
	}
	if err != nil {
		return nil, unlessNotFound(err)
	}
	var all []string
	for _, r := range records {
		some, err := d.addresses(ctx, r.Target, r.Port)
		if err != nil {
			return nil, err
		}
		all = append(all, some...)
	}
	return all, nil
}

func (d DNS) addresses(ctx context.Context, host string, port uint16) ([]string, error) {
	found, err := d.lookUpIP(ctx, host)
	if err != nil {
		return nil, unlessNotFound(err)
	}
	var all []string
	for _, ip := range found {
		all = append(all, net.JoinHostPort(ip.Unmap().String(), strconv.Itoa(int(port))))
	}
	return all, nil
}

// lookUpIP returns the IP addresses of host. Before it reports "not found", it queries IPv4 and
// IPv6 separately. A combined query returns only one of the two errors, which could hide a server
// failure.
func (d DNS) lookUpIP(ctx context.Context, host string) ([]netip.Addr, error) {
	found, err := d.Resolver.LookupNetIP(ctx, d.Network, host)
	strict := d.strict()
	for _, network := range []string{"ip4", "ip6"} {
		if strict != nil && isNotFound(err) && (d.Network == "ip" || d.Network == network) {
			found, err = strict.LookupNetIP(ctx, network, host)
		}
	}
	return found, err
}

// strict returns a resolver with StrictErrors, for confirming that a name really doesn't exist. It
// returns nil if d.Resolver isn't a [net.Resolver].
//
// A lookup sends one query for each search domain, and by default "not found" in one domain hides a
// server failure in another. The first lookup isn't strict, so that a broken search domain doesn't
// hide a name that exists.
func (d DNS) strict() *net.Resolver {
	r, ok := d.Resolver.(*net.Resolver)
	if !ok {
		return nil
	}
	strict := &net.Resolver{PreferGo: true, StrictErrors: true}
	if r != nil {
		strict.Dial = r.Dial
	}
	return strict
}

func isNotFound(err error) bool {
	failed, ok := errors.AsType[*net.DNSError](err)
	return ok && failed.IsNotFound
}

// unlessNotFound returns nil if err is a DNS "not found" error, and err otherwise.
func unlessNotFound(err error) error {
	if isNotFound(err) {
		return nil
	}
	return err
}
