package cassandraserver

import (
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/troupe-go/troupe/internal/testing/jvm"
	"github.com/troupe-go/troupe/internal/testing/ports"
)

// Version is the version of Cassandra that this package runs.
const Version = "5.0.9"

// User and Password are the credentials of Cassandra's default superuser. Clients need them if
// [Options.Password] is set.
const (
	User     = "cassandra"
	Password = "cassandra"
)

// Options configures a [Cluster].
type Options struct {
	// Servers is the number of servers. The default is 1.
	Servers int
	// DataCentres is the number of data centres, named datacenter1, datacenter2 and so on. The servers
	// are assigned to them in turn. The default is 1.
	DataCentres int
	// Optimize enables Java's optimizing compiler, a heap of 2 GB and fsync, for benchmarks. If it
	// is false, a server needs much less CPU time to start.
	Optimize bool
	// FastSchema makes schema changes about three times as fast, because the server doesn't flush its
	// system tables. A restart would lose the new tables, so [Server.Run] returns an error.
	FastSchema bool
	// Settings holds top-level keys to add to cassandra.yaml or to override there. The values are
	// YAML text.
	Settings map[string]string
	// JavaFlags are appended to the default flags of the java command, so they take precedence.
	JavaFlags []string
	// Prepare, if not nil, is called before each start of a server and may modify cmd. index is the
	// server's position in [Cluster.Servers].
	Prepare func(index int, cmd *exec.Cmd)
	// Password requires clients to log in with the constants [User] and [Password]. Unlike in a
	// default installation, every server has a replica of system_auth, so that tests can kill any
	// server and still log in.
	Password bool
	// TLS requires clients to connect with TLS. [Cluster.ClientFiles] returns the files that they
	// need.
	TLS bool
	// RequireClientCertificate implies TLS, and refuses clients without a certificate.
	RequireClientCertificate bool
}

// Cluster is a set of private servers.
type Cluster struct {
	// Servers lists the cluster's servers. Callers must not modify the slice.
	Servers []*Server

	opt       Options
	installed jvm.Installation
	dir       string
}

// ForTest starts a cluster and stops it when the test ends. If Java is missing, the test is
// skipped, or fails if the environment has CI=true.
func ForTest(t testing.TB, opt Options) *Cluster {
	t.Helper()
	c, err := Start(opt)
	Require(t, err)
	t.Cleanup(c.Stop)
	return c
}

// Require fails the test if err, the error from [Start], is not nil. If the cause is
// [jvm.ErrNotInstalled], it skips the test instead, unless the environment has CI=true.
func Require(t testing.TB, err error) {
	t.Helper()
	jvm.Require(t, err)
}

// Install downloads Cassandra unless it is already cached. [Start] does the same, so call Install
// first only if Start will run without network access to the Maven repository.
func Install() error {
	_, err := install()
	return err
}

func install() (jvm.Installation, error) {
	// Cassandra 5.0 installs a security manager, which later releases of Java refuse.
	runsOn := jvm.Versions{Oldest: 17, Newest: 17}
	return jvm.Install("cassandra-"+Version, runsOn, jvm.Artifact{Group: "org.apache.cassandra", Name: "cassandra-all", Version: Version})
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
	var reserved [2]uint16
	for i := range reserved {
		port, _, err := ports.Reserve()
		if err != nil {
			return err
		}
		reserved[i] = uint16(port)
	}
	for i := range c.opt.Servers {
		ip := netip.AddrFrom4([4]byte{127, 0, 0, byte(i + 1)})
		c.Servers = append(c.Servers, &Server{
			cluster: c, index: i, dir: filepath.Join(c.dir, strconv.Itoa(i+1)),
			clients: netip.AddrPortFrom(ip, reserved[0]), peers: netip.AddrPortFrom(ip, reserved[1]),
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

// Stop kills all servers and removes their data.
func (c *Cluster) Stop() {
	for _, s := range c.Servers {
		s.Kill()
	}
	_ = os.RemoveAll(c.dir)
}
