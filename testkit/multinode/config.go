package multinode

import (
	"fmt"
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
)

// Config describes the nodes of a test.
type Config struct {
	// Roles lists the names of the test's nodes, at most 250. Each role is one node with its own
	// address. All are seed nodes, so the first role forms the cluster. These names are unrelated
	// to the roles of package cluster, which you set in Configure. Default: none, which suits
	// programs that choose their own addresses.
	Roles []string
	// Namespaces puts each role into a Linux network namespace, so that faults apply to IP packets.
	// It needs root or a user namespace, /dev/net/tun and the program ip. Without them the test logs
	// the reason and uses proxies. Default false: TCP proxies.
	Namespaces bool
	// Timeout limits each wait for a barrier, a line of output, a join, or the exit of a process. A
	// shorter timeout reports hangs sooner, but is more likely to fail the test on a busy machine.
	// Default 1 min.
	Timeout time.Duration
	// Setup is called once, in the test's own process, before any node starts. With [Run], it is the
	// place to start a database, and for [Cluster.AddService] and [Cluster.Setenv]. Default: none.
	Setup func(*Cluster)
	// Configure changes the settings of a role. [Run] calls it in the process of each node, with the
	// addresses and seeds filled in. Default: production settings.
	Configure func(role string, system *actor.Config, node *cluster.Config)
}

// maxRoles limits the nodes of a test, so that their network namespaces fit into one /24 subnet.
const maxRoles = 250

func (c Config) validate() error {
	if c.Timeout < 0 {
		return fmt.Errorf("the timeout is %v: set Config.Timeout to a positive time, or to 0 for the default", c.Timeout)
	}
	if len(c.Roles) > maxRoles {
		return fmt.Errorf("there are %d roles: list at most %d in Config.Roles", len(c.Roles), maxRoles)
	}
	for i, role := range c.Roles {
		if role == "" || slices.Contains(c.Roles[:i], role) {
			return fmt.Errorf("the role %q is empty or listed twice: give each node its own name in Config.Roles", role)
		}
	}
	return nil
}
