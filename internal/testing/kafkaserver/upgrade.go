package kafkaserver

import (
	"net"
	"os"
	"path/filepath"

	"github.com/troupe-go/troupe/internal/testing/jvm"
)

const (
	// OldVersion is the version that [StartOld] starts, from the last series whose topics have no ids.
	OldVersion = "2.7.2"
	// UpgradedVersion is the version that [Server.Upgrade] starts. Kafka 4 can't use the data of
	// OldVersion directly, because it doesn't support ZooKeeper.
	UpgradedVersion = "3.9.1"
)

// zooKeeperSettings is the template for the part of server.properties that connects the broker to
// ZooKeeper. Its arguments are the addresses of the two.
const zooKeeperSettings = `broker.id=1
listeners=PLAINTEXT://%[1]s
zookeeper.connect=%[2]s
zookeeper.connection.timeout.ms=120000
`

// StartOld starts ZooKeeper and a broker of [OldVersion], and waits until the broker serves.
func StartOld(opt Options) (*Server, error) { return start(opt, OldVersion, (*Server).startZooKeeper) }

func (s *Server) startZooKeeper() error {
	addr, err := s.configure(zooKeeperSettings)
	if err != nil {
		return err
	}
	host, port, _ := net.SplitHostPort(addr) // the address is valid
	settings := "dataDir=zookeeper\nadmin.enableServer=false\nclientPortAddress=" + host + "\nclientPort=" + port + "\n"
	if err := os.WriteFile(filepath.Join(s.dir, "zoo.cfg"), []byte(settings), 0o644); err != nil {
		return err
	}
	cmd := s.command("org.apache.zookeeper.server.ZooKeeperServerMain", "zoo.cfg")
	if s.zooKeeper, err = jvm.Start(cmd, filepath.Join(s.dir, "zookeeper.log")); err != nil {
		return err
	}
	return s.zooKeeper.Await("binding to port")
}

// Upgrade shuts down a broker that [StartOld] has started, and starts [UpgradedVersion] with the same
// address and data. It waits until that broker serves.
func (s *Server) Upgrade() error {
	upgraded, err := install(UpgradedVersion)
	if err != nil {
		return err
	}
	s.process.Shutdown() // a killed broker would stay registered in ZooKeeper, and block its successor
	s.installed = upgraded
	return s.Run()
}
