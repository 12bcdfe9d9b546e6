package service

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"

	"github.com/troupe-go/troupe/internal/clustered/ownaddr"
	"github.com/troupe-go/troupe/internal/ops/setting"
	"github.com/troupe-go/troupe/remote/transport"
)

var errDiscoveryWithoutStore = errors.New("-discovery database needs a store: set Options.Drivers and -data, or give this node -discovery none and -seeds")

// checkDiscovery returns an error if the settings of the store rule out discovery through the database.
func (s Settings) checkDiscovery() error {
	switch {
	case !s.discoversThroughDatabase():
	case setting.Trim(s.Store.URL) == none:
		return errDiscoveryWithoutStore
	case setting.Trim(s.Store.Owner) == none:
		return errors.New("-discovery database finds the cluster that owns the store, but store.owner is none: " +
			"leave store.owner out to join that cluster, or pass -discovery none to run beside it, as a report does")
	}
	return nil
}

// PrepareDiscovery checks that the open store supports discovery through the database, and fills in
// the node's addresses in s. It does nothing if s doesn't ask for that discovery.
func (st *Storage) PrepareDiscovery(ctx context.Context, s Settings) (err error) {
	if !s.discoversThroughDatabase() {
		return nil
	}
	switch leases := st.leases(); {
	case st.store == nil:
		return errDiscoveryWithoutStore
	case leases == nil:
		return fmt.Errorf("-discovery database needs a store with leases, and that of the driver %s has none: use -seeds instead", st.driver)
	case letsDatabaseSleep(leases):
		return errors.New("-discovery database queries the database every second, but the driver is set to let it sleep: " +
			"remove the negative CheckEvery, or use -seeds instead")
	}
	c := &s.Cluster
	listen, advertise := cmp.Or(c.Listen, c.Remote.Listen), cmp.Or(c.Advertise, c.Remote.Advertise)
	c.Listen, c.Advertise, err = ownaddr.Complete(listen, advertise, func() (netip.Addr, error) { return st.ownAddress(ctx) })
	if err != nil {
		return fmt.Errorf("find this node's address: %w", err)
	}
	// Package remote refuses this too, but its error names fields instead of flags and variables.
	secure, _ := c.Remote.Transport.(transport.SecureTransport)
	if c.Listen != listen && len(c.Remote.Secrets) == 0 && (secure == nil || !secure.Secure()) {
		return fmt.Errorf("with -discovery database, the node listens on all interfaces, so it needs a secret: "+
			"give all nodes the same %s, or use -tls; for nodes on one machine, pass -listen %s", secretVariable, clusterListenDefault)
	}
	return nil
}

// ownAddress returns the IP address by which the other nodes can reach this one.
func (st *Storage) ownAddress(ctx context.Context) (_ netip.Addr, err error) {
	var toDatabase net.Addr
	if s, ok := st.store.(interface {
		LocalAddr(context.Context) (net.Addr, error)
	}); ok {
		if toDatabase, err = s.LocalAddr(ctx); err != nil {
			return netip.Addr{}, err
		}
	}
	return ownaddr.Find(toDatabase, ownaddr.Interfaces)
}
