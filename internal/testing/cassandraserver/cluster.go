package cassandraserver

import (
	"fmt"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/troupe-go/troupe/internal/testing/jvm"
	"github.com/troupe-go/troupe/internal/testing/servertest"
)

// Version is the server's version.
const Version = "5.0.9"

// The default superuser, who exists with [Options.Password].
const (
	User     = "cassandra"
	Password = "cassandra"
)

// Options of a [Cluster].
type Options struct {
	// Servers is the number of servers. The default is 1.
	Servers int
	// DataCentres is the number of data centres, named datacenter1, datacenter2 and so on. The servers
	// are assigned to them in turn. The default is 1.
	DataCentres int
	// Optimize is for benchmarks. It turns on Java's optimizing compiler, a heap of 2 GB and fsync.
	// Without it a server starts with much less processor time.
	Optimize bool
	// FastSchema makes schema changes about three times as fast, because the server doesn't flush its
	// system tables. A restart would lose the new tables, so [Server.Run] returns an error.
	FastSchema bool
	// Settings adds to cassandra.yaml, or overrides its top-level keys. The values are YAML.
	Settings map[string]string
	// JavaFlags follow the other flags of Java, and override them.
	JavaFlags []string
	// Prepare may change the command of a server before each start. The index is that of [Cluster.Servers].
	Prepare func(index int, cmd *exec.Cmd)
	// Password makes clients log in, as [User] with [Password]. Unlike in a default installation,
	// every server has a replica of system_auth, so that tests can kill any server.
	Password bool
	// TLS makes clients use TLS, with the files of [Cluster.ClientFiles].
	TLS bool
	// RequireClientCertificate implies TLS, and refuses clients without a certificate.
	RequireClientCertificate bool
}

// Cluster is a set of private servers.
type Cluster struct {
	// Servers must not be changed.
	Servers []*Server

	opt       Options
	installed jvm.Installation
	dir       string
}

// ForTest starts a cluster that ends with the test. Without Java the test is skipped; with CI=true it fails.
func ForTest(t testing.TB, opt Options) *Cluster {
	t.Helper()
	c, err := Start(opt)
	Require(t, err)
	t.Cleanup(c.Stop)
	return c
}

// Require ends a test if err, an error of [Start], isn't nil. It skips the test if the cause is
// [jvm.ErrNotInstalled], unless CI is true.
func Require(t testing.TB, err error) {
	t.Helper()
	jvm.Require(t, err)
}

// Install fetches the server unless it is in the cache. [Start] does so too, but needs a route to Maven's repository then.
func Install() error {
	_, err := install()
	return err
}

func install() (jvm.Installation, error) {
	return jvm.Install("cassandra-"+Version, jvm.Artifact{Group: "org.apache.cassandra", Name: "cassandra-all", Version: Version})
}

// Start starts the servers, and waits until each serves clients and sees all others.
func Start(opt Options) (c *Cluster, err error) {
	opt.Servers = max(opt.Servers, 1)
	opt.TLS = opt.TLS || opt.RequireClientCertificate
	c = &Cluster{opt: opt}
	if c.installed, err = install(); err != nil {
		return nil, err
	}
	if c.dir, err = os.MkdirTemp("", "cassandraserver"); err != nil {
		return nil, err
	}
	if err = c.configure(); err == nil {
		err = c.run()
	}
	if err != nil {
		c.Stop()
		return nil, err
	}
	return c, nil
}

// configure chooses the addresses, and writes the files of all servers.
func (c *Cluster) configure() error {
	var ports [2]uint16
	for i := range ports {
		l, err := servertest.Listen()
		if err != nil {
			return err
		}
		defer l.Close() // only after the last one, so that the ports differ
		ports[i] = l.Addr().(*net.TCPAddr).AddrPort().Port()
	}
	for i := range c.opt.Servers {
		ip := netip.AddrFrom4([4]byte{127, 0, 0, byte(i + 1)})
		c.Servers = append(c.Servers, &Server{
			cluster: c, index: i, dir: filepath.Join(c.dir, strconv.Itoa(i+1)),
			clients: netip.AddrPortFrom(ip, ports[0]), peers: netip.AddrPortFrom(ip, ports[1]),
		})
	}
	if c.opt.TLS {
		if err := c.issueCertificates(); err != nil {
			return err
		}
	}
	for _, s := range c.Servers {
		if err := s.writeSettings(); err != nil {
			return err
		}
	}
	return nil
}

func (c *Cluster) run() error {
	for _, s := range c.Servers {
		if err := s.launch(); err != nil {
			return err
		}
	}
	for _, s := range c.Servers {
		if err := s.process.Await(started); err != nil {
			return err
		}
	}
	for _, s := range c.Servers {
		if err := s.AwaitPeers(); err != nil {
			return err
		}
	}
	if c.opt.Password {
		return c.Servers[0].process.Await("Created default superuser role")
	}
	return nil
}

// Hosts returns the host and port of each server, for clients.
func (c *Cluster) Hosts() []string {
	var hosts []string
	for _, s := range c.Servers {
		hosts = append(hosts, s.Addr())
	}
	return hosts
}

// URL returns the URL of a keyspace with a replica on every server. With [Options.Password] it
// includes the superuser. It has no parameters for TLS.
func (c *Cluster) URL(keyspace string) string {
	login := ""
	if c.opt.Password {
		login = User + ":" + Password + "@"
	}
	return fmt.Sprintf("cassandra://%s%s/%s?replication=%d", login, strings.Join(c.Hosts(), ","), keyspace, len(c.Servers))
}

// Stop ends all servers and removes their data.
func (c *Cluster) Stop() {
	for _, s := range c.Servers {
		s.Kill()
	}
	_ = os.RemoveAll(c.dir)
}
