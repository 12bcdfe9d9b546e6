package config

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/bootstrap"
	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/internal/clustered/ownaddr"
	"github.com/troupe-go/troupe/internal/clustered/owner"
	"github.com/troupe-go/troupe/remote"
	"github.com/troupe-go/troupe/remote/transport"
	"github.com/troupe-go/troupe/sharding"
)

// checkStart records the errors that starting a node with the decoded settings would produce. whole
// is the source position to report for an error that no single setting causes.
func (d *decoder) checkStart(whole *value) {
	for _, l := range d.blamed { // unset the fields whose errors are already reported
		l.field.SetZero()
		d.failed = append(d.failed, l.name)
	}
	c := d.config()
	d.checkSection("system", whole, func() error { return c.System.Validate() })
	d.checkSection("cluster", whole, func() error {
		return errors.Join(validateCluster(d.withJournalLeases(c.Cluster)), validateBootstrap(c.Cluster))
	})
	d.checkSection("cluster", whole, func() error { return dryRunRemoting(c.Cluster) })
	d.checkSection("management", whole, func() error { return errors.Join(validateManagement(c.Management), validateServer(c)) })
	for _, name := range slices.Sorted(maps.Keys(c.EntityTypes)) {
		general := messages(validateEntities(c, Or(sharding.Config[any]{Name: "x"}, c.Sharding)))
		for _, m := range messages(validateEntities(c, Entities(sharding.Config[any]{Name: name}, *c))) {
			if !slices.Contains(general, m) && !d.follows(m) {
				d.fail(d.sectionOf(name, whole), "%s.%s: %s", entityTypesKey, name, m)
			}
		}
	}
	d.checkSection("sharding", whole, func() error { return validateEntities(c, Or(sharding.Config[any]{Name: "x"}, c.Sharding)) })
}

// withJournalLeases returns c with a stand-in for the lease store of the journal's database, if the
// settings are those of a service with a store. Only opening that store shows whether it has leases.
func (d *decoder) withJournalLeases(c cluster.Config) cluster.Config {
	// This package can't import package troupe, which imports it, so it finds the setting by its path.
	url := d.into
	for _, name := range []string{"Store", "URL"} {
		if url.Kind() != reflect.Struct {
			return c
		}
		field, ok := url.Type().FieldByName(name)
		if !ok {
			return c
		}
		url, _ = url.FieldByIndexErr(field.Index) // the zero Value behind a nil pointer
	}
	if c.Lease.Store == nil && url.Kind() == reflect.String && url.String() != "none" {
		c.Lease.Store = lease.NewMemory()
	}
	return c
}

// sectionOf returns the source position of the named entity type's section, or whole if there is no
// such section.
func (d *decoder) sectionOf(name string, whole *value) *value {
	for _, l := range d.leaves {
		if l.path == entityTypesKey {
			return cmp.Or(l.from.fields[name], whole)
		}
	}
	return whole
}

// checkSection records the errors that validate finds in the named section. Many validations stop
// at their first error, so it unsets the field that causes each error, and validates again.
func (d *decoder) checkSection(section string, whole *value, validate func() error) {
	var seen []string
	for {
		all := messages(validate())
		i := slices.IndexFunc(all, func(m string) bool { return !slices.Contains(seen, m) })
		if i < 0 {
			return
		}
		wrong := all[i]
		seen = append(seen, wrong)
		l, follows := d.cause(section, wrong, validate), d.follows(wrong)
		if l != nil {
			l.field.SetZero()
			d.failed = append(d.failed, l.name)
		}
		switch {
		case follows:
		case l != nil:
			d.fail(l.from, "%s", l.blame(wrong))
		default:
			d.fail(whole, "%s: %s", section, wrong)
		}
	}
}

var word = regexp.MustCompile(`\w+`)

// follows reports whether the error message wrong is only a consequence of an earlier error: it
// mentions a field that the earlier error left unset.
func (d *decoder) follows(wrong string) bool {
	return slices.ContainsFunc(word.FindAllString(wrong, -1), func(w string) bool { return slices.Contains(d.failed, w) })
}

// cause finds the setting in section that makes validate fail with the error text in the parameter
// wrong. It unsets each setting in turn, and checks whether the error disappears. It returns nil if
// no setting has that effect. If several do, it prefers the one that the error mentions first.
func (d *decoder) cause(section, wrong string, validate func() error) (found *leaf) {
	// -1 wraps around, so unmentioned fields rank last.
	rank := func(l *leaf) uint { return uint(strings.Index(wrong, l.name)) }
	for i := range d.leaves {
		l := &d.leaves[i]
		if !slices.Contains(strings.Split(l.path, "."), section) || l.field.IsZero() || found != nil && rank(l) >= rank(found) {
			continue
		}
		had := copyOf(l.field)
		l.field.SetZero()
		if !slices.Contains(messages(validate()), wrong) {
			found = l
		}
		l.field.Set(had)
	}
	return found
}

// withSystem calls f with a temporary actor system that has the shutdown settings of c and logs
// nothing.
func withSystem(c actor.Config, f func(*actor.System) error) error {
	quiet := zerolog.Nop()
	sys, err := actor.NewSystem("check", actor.Config{Logger: &quiet, Shutdown: c.Shutdown})
	if err != nil {
		return nil // the check of the section "system" reports this error
	}
	return errors.Join(f(sys), sys.Stop(context.Background()))
}

// dryRunRemoting checks the remoting settings by starting package remote on a transport that opens
// no socket. Validate isn't enough, because some rules depend on the address that is actually
// bound.
func dryRunRemoting(c cluster.Config) error {
	r := c.Remote
	r.Listen, r.Advertise = cmp.Or(c.Listen, r.Listen), cmp.Or(c.Advertise, r.Advertise)
	if c.Discovery == cluster.DiscoveryDatabase {
		// The node finds its address only where it runs, so use one that is reserved for examples.
		r.Listen, r.Advertise, _ = ownaddr.Complete(r.Listen, r.Advertise, func() (netip.Addr, error) { return netip.ParseAddr("192.0.2.1") })
	}
	if err := r.Validate(); err != nil {
		return err
	}
	tcp, _ := r.Transport.(*transport.TCP)
	if tcp == nil && r.Transport != nil {
		return nil // a custom transport can't be checked
	}
	secure := tcp != nil && tcp.Secure()
	// Listen checks the certificate before it rejects the invalid address, so no port is opened.
	if secure {
		if _, err := tcp.Listen("no address", nil); !errors.As(err, new(*net.OpError)) {
			return fmt.Errorf("Transport: %w", err)
		}
	}
	r.Transport, r.Keys = noNetwork{secure}, nil
	return withSystem(actor.Config{}, func(sys *actor.System) error {
		if _, err := remote.Start(sys, r); err != nil {
			return fmt.Errorf("Listen: %w", cmp.Or(errors.Unwrap(err), err))
		}
		return nil
	})
}

// noNetwork is a transport that opens no socket.
type noNetwork struct{ secure bool }

func (n noNetwork) Secure() bool { return n.secure }

func (noNetwork) Dial(_ string, done func(transport.Conn, error)) (cancel func()) {
	done(nil, errors.ErrUnsupported)
	return func() {}
}

// lookupTimeout is the timeout for resolving the host name of a listen address during a check. A
// failed lookup isn't an error, because the name may exist where the node runs.
const lookupTimeout = 2 * time.Second

func (noNetwork) Listen(addr string, _ func(transport.Conn)) (transport.Listener, error) {
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(context.Background(), lookupTimeout)
	defer cancel()
	if ips, err := net.DefaultResolver.LookupHost(ctx, host); err == nil {
		host = ips[0]
	}
	return unbound(net.JoinHostPort(host, cmp.Or(strings.TrimLeft(port, "0"), "1"))), nil
}

type unbound string

func (u unbound) Addr() string { return string(u) }
func (unbound) Close()         {}

// validateBootstrap checks the syntax of cluster.bootstrap.listen, which would otherwise fail only
// when the port is bound.
func validateBootstrap(c cluster.Config) error {
	b, _ := c.Bootstrap.(bootstrap.Config)
	if _, _, err := net.SplitHostPort(b.Listen); err != nil && b.Listen != "" {
		return fmt.Errorf("Bootstrap: Listen: %w; write host:port or :port", err)
	}
	return nil
}

// validateServer checks that the management server's TLS settings are usable and agree with those
// of bootstrap, and that management, bootstrap and remoting use different ports.
func validateServer(c *Config) error {
	var errs []error
	m := c.Management
	if t := m.TLS; t != nil && len(t.Certificates) == 0 && t.GetCertificate == nil && t.GetConfigForClient == nil {
		errs = append(errs, errors.New("TLS has no certificate to serve with: set certificate and key"))
	}
	b, bootstraps := c.Cluster.Bootstrap.(bootstrap.Config)
	if bootstraps && b.Listen == "" && (b.TLS != nil) != (m.TLS != nil) {
		errs = append(errs, errors.New("TLS: cluster.bootstrap asks the management of other nodes, so set tls in both sections or in neither"))
	}
	wire := cmp.Or(c.Cluster.Listen, c.Cluster.Remote.Listen)
	if strings.HasPrefix(wire, ":") {
		wire = "127.0.0.1" + wire
	}
	if samePort(m.Listen, wire) || samePort(m.Listen, b.Listen) {
		errs = append(errs, fmt.Errorf("Listen %q: the cluster listens there too; choose another port", m.Listen))
	}
	if samePort(wire, b.Listen) {
		errs = append(errs, errors.New("cluster.listen and cluster.bootstrap.listen have the same port; choose another port"))
	}
	return errors.Join(errs...)
}

// samePort reports whether the listen addresses a and b conflict, so that they can't both be bound.
func samePort(a, b string) bool {
	hostA, portA, errA := net.SplitHostPort(a)
	hostB, portB, errB := net.SplitHostPort(b)
	everywhere := func(host string) bool {
		ip, err := netip.ParseAddr(host)
		return host == "" || err == nil && ip.IsUnspecified()
	}
	return errA == nil && errB == nil && portA == portB && portA != "0" && (hostA == hostB || everywhere(hostA) || everywhere(hostB))
}

// validateEntities validates the sharding config of an entity type. It supplies a dummy factory,
// because the program sets the real one in code.
func validateEntities(c *Config, entities sharding.Config[any]) error {
	entities.New = func(*sharding.Entity) actor.Receiver[any] { return nil }
	if entities.AnswerBeforeBackup && entities.Backups == 0 {
		entities.Backups = 1 // the program may set it in code; if it doesn't, the type refuses to start
	}
	if entities.HandOffTimeout <= 0 || entities.ProxyOnly {
		return entities.Validate()
	}
	return errors.Join(entities.Validate(), withSystem(c.System, func(sys *actor.System) error {
		const phase = actor.PhaseClusterShardingRegion
		if _, over := owner.StopTimeout(entities.HandOffTimeout, sys.PhaseTimeout(phase)); over != nil {
			return fmt.Errorf("HandOffTimeout %v: lower it to %v, or raise system.shutdown.%s.timeout to %v",
				entities.HandOffTimeout, over.Max, phase, over.Phase)
		}
		return nil
	}))
}
