package gateway

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strings"

	"github.com/troupe-go/troupe/client/internal/core"
	"github.com/troupe-go/troupe/internal/wire"
	"github.com/troupe-go/troupe/remote/transport"
)

// Config configures a gateway. The zero value lets clients of the same machine connect, and
// reach nothing.
type Config struct {
	// Listen is the "host:port" to accept clients at. An empty host means the loopback
	// interface; anything wider needs TLS. Default "127.0.0.1:2560".
	Listen string
	// Advertise is the "host:port" by which clients reach this gateway. If it is set, the
	// gateways of the cluster tell their clients about each other, which needs package
	// receptionist. Leave it empty if clients connect through a load balancer. Default
	// empty: clients know the contact points that they were configured with.
	Advertise string
	// Transport carries the bytes. Default [transport.TCP]. With its TLS, only clients with
	// a certificate of its authorities are let in, and TLS.Allow says which of them.
	Transport transport.Transport
	// Allow lists what clients may reach. Default: nothing. All clients of a gateway have
	// the same rights; start another one for those that may do more.
	Allow []Target
	// Metadata lists the keys of actor.Metadata that clients may set; other keys are ignored. A client can claim any value, so
	// don't list a key that grants access. Default: none.
	Metadata []string
	// ClientsMax is how many clients may be connected. Others turn to another gateway.
	// Default 1000. Together they take at most ClientsMax times BufferMax and 7 MiB for buffers.
	ClientsMax int
	// AsksMax is how many requests of one client may wait for their answers. Further ones
	// fail with actor.ErrOverloaded. Default 1000.
	AsksMax int
	// BufferMax is how many bytes may wait for one client. Further messages wait in mailboxes, and a client
	// that reads nothing for 5 s meanwhile is disconnected. The streams of a client share half of it as their windows. Default 4 MiB.
	BufferMax int
	// DropWhenBehind makes Tell drop a message instead of waiting for a client that is far behind. The message becomes a
	// dead letter. Set it if actors send live updates to many clients, so that one slow client delays no other; an export
	// to a client may then be incomplete. Default false: Tell waits, and only Offer and TryTell don't.
	DropWhenBehind bool
}

const listenDefault = "127.0.0.1:2560"

// Validate returns an error for the first field that is out of range or contradicts
// another.
func (c Config) Validate() error {
	if _, _, err := net.SplitHostPort(cmp.Or(c.Listen, listenDefault)); err != nil {
		return fmt.Errorf("Listen: %w; write host:port", err)
	}
	if _, _, err := net.SplitHostPort(cmp.Or(c.Advertise, listenDefault)); err != nil {
		return fmt.Errorf("Advertise: %w; write host:port", err)
	}
	if c.ClientsMax < 0 || c.AsksMax < 0 || c.BufferMax < 0 {
		return fmt.Errorf("ClientsMax %d, AsksMax %d, BufferMax %d: must not be negative; 0 is the default", c.ClientsMax, c.AsksMax, c.BufferMax)
	}
	for _, key := range c.Metadata {
		if err := wire.CheckMetadataKey(key); err != nil {
			return fmt.Errorf("Metadata: %w", err)
		}
	}
	known := map[core.Target]bool{}
	for _, t := range c.Allow {
		switch {
		case t.open == nil:
			return errors.New("Allow has an empty Target; make it with a function such as Actor or Entities")
		case t.at.Name == "":
			return fmt.Errorf("Allow: %v has no name", t.at)
		case t.at.Kind == core.Actor && strings.ContainsAny(t.at.Name, `?[\`):
			return fmt.Errorf("Allow: %v can't be the path of an actor; only * is a wildcard", t.at)
		case known[t.at]:
			return fmt.Errorf("Allow has %v twice", t.at)
		}
		known[t.at] = true
	}
	return nil
}

func (c Config) withDefaults() Config {
	c.Listen = cmp.Or(c.Listen, listenDefault)
	if host, port, err := net.SplitHostPort(c.Listen); err == nil && host == "" {
		c.Listen = net.JoinHostPort("127.0.0.1", port)
	}
	if c.Transport == nil {
		c.Transport = &transport.TCP{}
	}
	c.ClientsMax = cmp.Or(c.ClientsMax, 1000)
	c.AsksMax = cmp.Or(c.AsksMax, 1000)
	c.BufferMax = cmp.Or(c.BufferMax, 4<<20)
	return c
}

// checkExposed returns an error if other machines can reach the address that was bound, and
// nothing keeps them out.
func checkExposed(t transport.Transport, bound string) error {
	s, can := t.(transport.SecureTransport)
	at, err := netip.ParseAddrPort(bound)
	if err != nil || at.Addr().IsLoopback() || can && s.Secure() {
		return nil // an address that isn't an IP is one of a network in memory
	}
	return fmt.Errorf("every machine that reaches %s could connect; set the TLS of Transport, or listen on the loopback interface", bound)
}
