package client

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/troupe-go/troupe/remote/transport"
)

// Config configures a client. Contacts are required.
type Config struct {
	// Contacts lists the "host:port" addresses of the cluster's gateways; see package
	// client/gateway. List at least two, so that the client can fail over when a node is down. If
	// the gateways advertise their addresses, the client learns the remaining ones after it
	// connects.
	Contacts []string
	// Transport provides the network connections to the gateways. Default [transport.TCP], which
	// encrypts if its TLS is set. A gateway that other machines can reach requires TLS.
	Transport transport.Transport
	// Timeout is how long the client waits for a gateway's handshake or next heartbeat before it
	// tries another gateway. Default 2 s; at least 100 ms. With a lower value, a dead node is
	// detected sooner, but a slow node may be mistaken for dead.
	Timeout time.Duration
	// BufferMax is the maximum size, in bytes, of the messages that are buffered while the client
	// is disconnected or the gateway reads too slowly. Default 4 MiB. If the buffer overflows while
	// the client is disconnected, the oldest messages are dropped. If it fills on a slow
	// connection, Tell blocks, and other new messages are dropped. A dropped tell becomes a dead
	// letter, and a dropped ask fails. A larger buffer bridges longer outages, but uses more
	// memory.
	BufferMax int
	// GiveUpAfter is how long the client looks for a gateway before it closes itself.
	// Default 0: it never gives up.
	GiveUpAfter time.Duration
}

const minTimeout = 100 * time.Millisecond

// Validate returns an error for the first field that is out of range.
func (c Config) Validate() error {
	if len(c.Contacts) == 0 {
		return errors.New("Contacts is empty; name the gateways of the cluster")
	}
	for _, addr := range c.Contacts {
		if _, _, err := net.SplitHostPort(addr); err != nil {
			return fmt.Errorf("Contacts: %w; write host:port", err)
		}
	}
	switch {
	case c.Timeout != 0 && c.Timeout < minTimeout:
		return fmt.Errorf("Timeout is %v; choose at least %v", c.Timeout, minTimeout)
	case c.BufferMax < 0:
		return fmt.Errorf("BufferMax is %d; it can't be negative", c.BufferMax)
	case c.GiveUpAfter < 0:
		return fmt.Errorf("GiveUpAfter is %v; it can't be negative", c.GiveUpAfter)
	}
	return nil
}

func (c Config) withDefaults() Config {
	if c.Transport == nil {
		c.Transport = &transport.TCP{}
	}
	c.Timeout = cmp.Or(c.Timeout, 2*time.Second)
	c.BufferMax = cmp.Or(c.BufferMax, 4<<20)
	return c
}
