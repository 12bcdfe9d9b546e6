package kafkaserver

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/troupe-go/troupe/internal/testing/jvm"
	"github.com/troupe-go/troupe/internal/testing/ports"
	"github.com/troupe-go/troupe/internal/testing/servertest"
)

// Version is the broker's version.
const Version = "4.4.0"

// Options configures a [Server].
type Options struct {
	// Optimize enables Java's optimizing compiler and a larger heap, for benchmarks. If it is
	// false, the broker needs much less CPU time to start.
	Optimize bool
	// Settings holds further lines for the broker's server.properties.
	Settings string
}

// Server is a private broker. Its methods must not be called concurrently, except Addr.
type Server struct {
	installed jvm.Installation
	dir, addr string
	opt       Options
	process   *jvm.Process
	zooKeeper *jvm.Process // nil unless StartOld has started the broker
}

// kraftSettings is the template for the part of server.properties that makes the broker its own
// controller. Its arguments are the broker's address and the controller's address. The broker's session
// timeout is short because the controller accepts a restarted broker only after the previous session
// has expired.
const kraftSettings = `process.roles=broker,controller
node.id=1
listeners=PLAINTEXT://%[1]s,CONTROLLER://%[2]s
advertised.listeners=PLAINTEXT://%[1]s
controller.listener.names=CONTROLLER
controller.quorum.voters=1@%[2]s
broker.heartbeat.interval.ms=500
broker.session.timeout.ms=4000
`

// commonSettings is the part of server.properties that all brokers have. The data folder is relative
// to the broker's working folder.
const commonSettings = `log.dirs=data
auto.create.topics.enable=false
offsets.topic.num.partitions=1
offsets.topic.replication.factor=1
transaction.state.log.num.partitions=1
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
group.initial.rebalance.delay.ms=0
group.min.session.timeout.ms=100
log.cleaner.dedupe.buffer.size=2097152
log.index.size.max.bytes=1048576
num.network.threads=2
num.io.threads=2
background.threads=2
`

// ForTest starts a broker and stops it when the test ends. If Java is missing, the test is skipped,
// or fails if the environment has CI=true.
func ForTest(t testing.TB) *Server {
	t.Helper()
	s, err := Start(Options{})
	Require(t, err)
	t.Cleanup(s.Stop)
	return s
}

// Require fails the test if err, the error from [Start], is not nil. If the cause is
// [jvm.ErrNotInstalled], it skips the test instead, unless the environment has CI=true.
func Require(t testing.TB, err error) {
	t.Helper()
	jvm.Require(t, err)
}

// Start formats the storage of a broker, starts the broker and waits until it serves.
func Start(opt Options) (*Server, error) { return start(opt, Version, (*Server).format) }

// start installs a version of Kafka, calls prepare, and runs the broker.
func start(opt Options, version string, prepare func(*Server) error) (s *Server, err error) {
	s = &Server{opt: opt}
	if s.installed, err = install(version); err != nil {
		return nil, err
	}
	if s.dir, err = os.MkdirTemp("", "kafkaserver"); err != nil {
		return nil, err
	}
	if err = prepare(s); err == nil {
		err = s.Run()
	}
	if err != nil {
		s.Stop()
		return nil, err
	}
	return s, nil
}

func install(version string) (jvm.Installation, error) {
	runsOn := jvm.Versions{Oldest: 17}
	if version != Version {
		runsOn.Newest = 21 // older brokers need the security manager, which later releases of Java lack
	}
	return jvm.Install("kafka-"+version, runsOn,
		jvm.Artifact{Group: "org.apache.kafka", Name: "kafka_2.13", Version: version},
		jvm.Artifact{Group: "org.slf4j", Name: "slf4j-simple", Version: "1.7.36"}) // a logger that needs no configuration file
}

// Addr returns the address for clients.
func (s *Server) Addr() string { return s.addr }

// configure reserves addresses for the broker and its controller, and writes server.properties. The
// arguments of template are those two addresses.
func (s *Server) configure(template string) (controller string, _ error) {
	var addrs [2]string
	for i := range addrs {
		port, _, err := ports.Reserve()
		if err != nil {
			return "", err
		}
		addrs[i] = ports.Addr(port)
	}
	s.addr = addrs[0]
	text := fmt.Sprintf(template, addrs[0], addrs[1]) + commonSettings + s.opt.Settings
	return addrs[1], os.WriteFile(filepath.Join(s.dir, "server.properties"), []byte(text), 0o644)
}

func (s *Server) format() error {
	if _, err := s.configure(kraftSettings); err != nil {
		return err
	}
	clusterID := rand.Text()[:21] + "A" // 16 bytes in base64
	cmd := s.command("kafka.tools.StorageTool", "format", "--cluster-id", clusterID, "--config", "server.properties")
	var out bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &out
	ended, err := servertest.Run(cmd)
	if err != nil {
		return err
	}
	<-ended
	if !cmd.ProcessState.Success() {
		return fmt.Errorf("format the broker's storage: %v\n%s", cmd.ProcessState, &out)
	}
	return nil
}

func (s *Server) command(class string, args ...string) *exec.Cmd {
	flags := []string{"-Xmx320m", "-XX:TieredStopAtLevel=1"}
	if s.opt.Optimize {
		flags = []string{"-Xms1g", "-Xmx1g"}
	}
	flags = append(flags, "-XX:+UseSerialGC", class)
	return s.installed.Command(s.dir, append(flags, args...)...)
}

// Run starts a broker that was killed, on the same port with the same data, and waits until it serves.
func (s *Server) Run() error {
	process, err := jvm.Start(s.command("kafka.Kafka", "server.properties"), filepath.Join(s.dir, "server.log"))
	if err != nil {
		return err
	}
	s.process = process
	// The port accepts connections long before the broker answers, so the log tells when it is ready.
	return process.Await("Kafka Server started", "[KafkaServer id=1] started")
}

// Kill kills the broker, like kill -9, and waits for the process to exit.
func (s *Server) Kill() {
	if s.process != nil {
		s.process.Kill()
	}
}

// Stop kills the broker and removes its data.
func (s *Server) Stop() {
	s.Kill()
	if s.zooKeeper != nil {
		s.zooKeeper.Kill()
	}
	_ = os.RemoveAll(s.dir)
}
