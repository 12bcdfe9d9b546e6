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

// Config configures a gateway. The zero value accepts clients from the same machine, but allows
// them no targets.
type Config struct {
	// Listen is the "host:port" on which the gateway accepts clients. An empty host means the
	// loopback interface; any other interface requires TLS. Default "127.0.0.1:2560".
	Listen string
	// Advertise is the "host:port" at which clients can reach this gateway. Gateways that set it
	// send each other's addresses to their clients, which requires the cluster's receptionist
	// (package receptionist). Leave it empty if clients connect through a load balancer. Default
	// empty: clients know only the addresses that they were configured with.
	Advertise string
	// Transport provides the network connections for clients. Default [transport.TCP]. If its TLS
	// field is set, clients need a certificate from one of the configured certificate authorities,
	// and TLS.Allow can restrict them further.
	Transport transport.Transport
	// Allow lists the targets that clients may reach. Default: nothing. All clients of a gateway
	// have the same permissions; start a separate gateway for clients that need more.
	Allow []Target
	// Metadata lists the keys of actor.Metadata that clients may set; other keys are ignored. A
	// client can claim any value, so don't list a key that grants access. Default: none.
	Metadata []string
	// ClientsMax is the maximum number of connected clients. Further clients are refused, and try
	// another gateway, whose address they learn from this one if both set Advertise. Default 1000.
	// The buffers of each client use at most BufferMax plus 7 MiB.
	ClientsMax int
	// AsksMax is the maximum number of pending asks per client. Further asks fail with
	// actor.ErrOverloaded. Default 1000.
	AsksMax int
	// BufferMax is the size of the send buffer for each client, in bytes. When it is full, further
	// messages queue in mailboxes, and a client that then reads nothing for 5 s is disconnected.
	// The flow-control windows of a client's streams share half of this size. Default 4 MiB.
	BufferMax int
	// DropWhenBehind makes Tell drop a message instead of blocking when too many messages are
	// queued for a slow client. The message becomes a dead letter. Set it if actors send live
	// updates to many clients, so that one slow client doesn't delay the others; a bulk transfer to
	// a client may then be incomplete. Default false: Tell waits, and only Offer and TryTell don't.
	DropWhenBehind bool
	// AcceptBeforeJoin makes the gateway serve clients even while its node isn't a member of its
	// cluster, or is Down. Set it if clients need only this node's own actors, for example to find
	// out why the node can't join. It has no effect on a system without a cluster. Default false:
	// such a gateway refuses clients, so that they try another one.
	AcceptBeforeJoin bool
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

// checkExposed returns an error if other machines can reach the listening address bound, and
// transport t doesn't use TLS.
func checkExposed(t transport.Transport, bound string) error {
	s, can := t.(transport.SecureTransport)
	at, err := netip.ParseAddrPort(bound)
	if err != nil || at.Addr().IsLoopback() || can && s.Secure() {
		return nil // a non-IP address belongs to an in-memory network
	}
	return fmt.Errorf("every machine that reaches %s could connect; set the TLS of Transport, or listen on the loopback interface", bound)
}
