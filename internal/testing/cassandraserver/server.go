package cassandraserver

import (
	"errors"
	"net/netip"
	"path/filepath"

	"github.com/troupe-go/troupe/internal/testing/jvm"
)

// started is the log message with which a server reports that it accepts clients.
const started = "Startup complete"

// Server is one server of a [Cluster]. Its methods must not be called concurrently, except Addr,
// PeerAddr and Log.
type Server struct {
	cluster        *Cluster
	index          int
	dir            string
	clients, peers netip.AddrPort
	process        *jvm.Process
}

// Addr returns the host and port for clients.
func (s *Server) Addr() string { return s.clients.String() }

// PeerAddr returns the host and port for the other servers.
func (s *Server) PeerAddr() string { return s.peers.String() }

// Log returns the name of the file with the output of the server's latest run.
func (s *Server) Log() string { return filepath.Join(s.dir, "server.log") }

// PID returns the id of the server's latest process.
func (s *Server) PID() int { return s.process.PID() }

// Run starts a server that was killed, at the same address with the same data, and waits until it
// serves clients.
func (s *Server) Run() error {
	if s.cluster.opt.FastSchema {
		return errors.New("a server with Options.FastSchema loses tables at a restart: turn that option off")
	}
	if err := s.launch(); err != nil {
		return err
	}
	return s.process.Await(started)
}

func (s *Server) launch() error {
	args := append(s.javaFlags(), "org.apache.cassandra.service.CassandraDaemon")
	cmd := s.cluster.installed.Command(s.dir, args...)
	if prepare := s.cluster.opt.Prepare; prepare != nil {
		prepare(s.index, cmd)
	}
	process, err := jvm.Start(cmd, s.Log())
	if err != nil {
		return err
	}
	s.process = process
	return nil
}

// AwaitPeers waits until the server has seen every other server up since its latest start.
func (s *Server) AwaitPeers() error {
	for _, peer := range s.cluster.Servers {
		if peer == s {
			continue
		}
		if err := s.process.Await(peer.peers.String() + " is now UP"); err != nil {
			return err
		}
	}
	return nil
}

// Kill kills the server, like kill -9, and waits for the process to exit.
func (s *Server) Kill() {
	if s.process != nil {
		s.process.Kill()
	}
}

// Freeze suspends the server with SIGSTOP. Its connections stay open.
func (s *Server) Freeze() error { return s.process.Freeze() }

// Thaw lets a frozen server continue.
func (s *Server) Thaw() error { return s.process.Thaw() }
