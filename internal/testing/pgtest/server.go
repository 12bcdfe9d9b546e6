package pgtest

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/troupe-go/troupe/internal/testing/ports"
	"github.com/troupe-go/troupe/internal/testing/servertest"
)

// Options configures a [Server].
type Options struct {
	// Durable makes commits wait for the disk, as in production. Without it a server that
	// is killed still loses nothing, but a machine that loses power does.
	Durable bool
	// Settings are further settings for postgresql.conf, as name=value.
	Settings []string
	// Dir is the folder for the server's data and log. The default is a temporary folder. It must
	// not exist yet, or must belong to the OS user that runs the server. [Server.Stop] removes the
	// folder, even if the caller chose it.
	Dir string
}

// Server is a private PostgreSQL server on a free port of the loopback interface.
type Server struct {
	dir, data string
	port      int
	opt       Options
	as        *account

	mu      sync.Mutex
	process *exec.Cmd
	ended   <-chan struct{}
}

// find returns the path of a PostgreSQL program: from PATH, or from the folder where
// Debian and its derivatives keep the programs of the newest version.
func find(program string) (string, error) {
	if path, err := exec.LookPath(program); err == nil {
		// Debian's wrapper is a Perl script that takes five times as long to start as psql.
		if target, _ := filepath.EvalSymlinks(path); filepath.Base(target) != "pg_wrapper" {
			return path, nil
		}
	}
	for _, pattern := range []string{"/usr/lib/postgresql/*/bin", "/usr/pgsql-*/bin", "/opt/homebrew/opt/postgresql@*/bin", "/usr/local/opt/postgresql@*/bin"} {
		paths, _ := filepath.Glob(filepath.Join(pattern, program))
		if len(paths) > 0 {
			return slices.MaxFunc(paths, func(a, b string) int { return len(a) - len(b) + strings.Compare(a, b) }), nil
		}
	}
	return "", fmt.Errorf("%s not found: install PostgreSQL 13 or newer (Debian: apt-get install postgresql), or set %s to the URL of a server", program, urlVariable)
}

// Start initialises a data directory, starts a server on it, and waits until the server accepts
// connections.
func Start(opt Options) (*Server, error) {
	s, err := prepare(opt)
	if err != nil {
		return nil, err
	}
	if _, err = s.Tool("initdb", "--pgdata", s.data, "--username", "postgres", "--auth", "trust", "--encoding", "UTF8", "--locale", "C", "--no-sync"); err == nil {
		err = s.Run()
	}
	if err != nil {
		return nil, errors.Join(err, os.RemoveAll(s.dir))
	}
	return s, nil
}

// prepare creates the folder of a new server and chooses its port. It doesn't initialise the data
// directory.
func prepare(opt Options) (*Server, error) {
	as, err := nonRootAccount()
	if err != nil {
		return nil, err
	}
	s := &Server{opt: opt, dir: opt.Dir, as: as}
	if s.port, _, err = ports.Reserve(); err != nil {
		return nil, err
	}
	if s.dir == "" {
		if s.dir, err = os.MkdirTemp("", "pgtest"); err != nil {
			return nil, err
		}
	}
	s.data = filepath.Join(s.dir, "data")
	return s, errors.Join(os.MkdirAll(s.dir, 0o755), as.own(s.dir))
}

// URL returns the URL of a database of the server.
func (s *Server) URL(database string) string {
	return fmt.Sprintf("postgres://postgres@127.0.0.1:%d/%s?sslmode=disable", s.port, database)
}

// Run starts a server that was killed or stopped, on the same port with the same data.
func (s *Server) Run() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	postgres, err := find("postgres")
	if err != nil {
		return err
	}
	settings := append([]string{
		"listen_addresses=127.0.0.1", "port=" + strconv.Itoa(s.port),
		"unix_socket_directories=", // clients use TCP, and the path of s.dir may be too long for a socket
		"max_connections=200", "shared_buffers=64MB", "log_line_prefix=%m [%p] ",
	}, s.opt.Settings...)
	if !s.opt.Durable {
		settings = append(settings, "fsync=off", "full_page_writes=off")
	}
	args := []string{"-D", s.data}
	for _, setting := range settings {
		args = append(args, "-c", setting)
	}
	log, err := os.OpenFile(filepath.Join(s.dir, "server.log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	defer log.Close()
	cmd := s.as.command(postgres, args...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = s.dir, log, log
	ended, err := servertest.Run(cmd)
	if err != nil {
		return err
	}
	s.process, s.ended = cmd, ended
	if !awaitReady(s.port, ended) {
		text, _ := os.ReadFile(filepath.Join(s.dir, "server.log"))
		return fmt.Errorf("the server accepts no connections: %s", text)
	}
	return nil
}

// awaitReady waits until the server accepts connections on port. It returns false if the server
// exits first, which closes ended, or if about a minute passes.
func awaitReady(port int, ended <-chan struct{}) bool {
	check, err := find("pg_isready")
	for range 600 {
		if err == nil && exec.Command(check, "--quiet", "--host", "127.0.0.1", "--port", strconv.Itoa(port)).Run() == nil {
			return true
		}
		select {
		case <-ended:
			return false
		case <-time.After(100 * time.Millisecond):
		}
	}
	return false
}

// Signal sends signal to the server's main process (the postmaster).
func (s *Server) Signal(signal os.Signal) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.process.Process.Signal(signal)
}

// processes returns the server's main process, followed by its children.
func (s *Server) processes() (all []*os.Process, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	first := s.process.Process
	out, err := exec.Command("pgrep", "-P", strconv.Itoa(first.Pid)).Output()
	if err != nil {
		return nil, fmt.Errorf("children of process %d: %w", first.Pid, err)
	}
	all = append(all, first)
	for line := range strings.Lines(string(out)) {
		pid, parse := strconv.Atoi(strings.TrimSpace(line))
		child, find := os.FindProcess(pid)
		if err := errors.Join(parse, find); err != nil {
			return nil, err
		}
		all = append(all, child)
	}
	return all, nil
}

// SignalAll sends a signal to all processes of the server.
func (s *Server) SignalAll(signal os.Signal) error {
	all, err := s.processes()
	for _, p := range all {
		_ = p.Signal(signal) // a child may have ended meanwhile
	}
	return err
}

// Kill kills all processes of the server, like kill -9, and waits for them to exit. A restart would
// fail while any of them still holds the shared memory.
func (s *Server) Kill() error {
	all, err := s.processes()
	if err != nil {
		return err
	}
	for _, p := range all {
		_ = p.Kill() // a child may have ended meanwhile
	}
	<-s.ended
	for _, child := range all[1:] {
		for child.Signal(syscall.Signal(0)) == nil {
			time.Sleep(time.Millisecond)
		}
	}
	return nil
}

// Ended reports whether the server's main process has exited.
func (s *Server) Ended() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	select {
	case <-s.ended:
		return true
	default:
		return false
	}
}

// Stop stops the server immediately and removes its data.
func (s *Server) Stop() {
	if s.ended != nil { // the server has been started at least once
		_ = s.Signal(quit)
		<-s.ended
	}
	_ = os.RemoveAll(s.dir)
}

// account identifies the OS user that the server runs as. A nil *account means the current user.
type account struct{ uid, gid int }

// nonRootAccount returns the OS user to run the server as, because PostgreSQL refuses to run as
// root. It returns nil, meaning the current user, if that user is not root.
func nonRootAccount() (*account, error) {
	if os.Geteuid() != 0 {
		return nil, nil
	}
	for _, name := range []string{"postgres", "nobody"} {
		u, err := user.Lookup(name)
		if err != nil {
			continue
		}
		uid, err1 := strconv.Atoi(u.Uid)
		gid, err2 := strconv.Atoi(u.Gid)
		return &account{uid, gid}, errors.Join(err1, err2)
	}
	return nil, errors.New("PostgreSQL doesn't run as root, and there is neither a user postgres nor nobody")
}

func (a *account) own(dir string) error {
	if a == nil {
		return nil
	}
	return os.Chown(dir, a.uid, a.gid)
}
