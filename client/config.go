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
	// Contacts are the "host:port" of gateways of the cluster; see package client/gateway.
	// Name at least two, so that the client finds another one when a node is gone. If the
	// gateways announce themselves, these are only the ones to begin with.
	Contacts []string
	// Transport carries the bytes. Default [transport.TCP], which encrypts if its TLS is
	// set. A gateway that other machines can reach demands TLS.
	Transport transport.Transport
	// Timeout is how long a gateway may be silent, or take to let the client in, before the
	// client turns to another one. Default 2 s; at least 100 ms. With a lower value, a dead
	// node is noticed sooner, but a slow one may be taken for dead.
	Timeout time.Duration
	// BufferMax is how many bytes of messages may wait while there is no connection, or
	// while the gateway takes them too slowly. Default 4 MiB. Without a connection the
	// messages that have waited longest give way to new ones; on a slow connection Tell
	// waits, and other new ones are refused. Either way they become dead letters, and their asks fail. A higher
	// value bridges longer gaps, but takes more memory.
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
