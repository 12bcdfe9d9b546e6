package pgtest

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
)

// Tool runs one of PostgreSQL's programs, such as pg_dump, as the user of the server and in its folder.
// It returns what the program wrote to its standard output.
func (s *Server) Tool(program string, args ...string) (string, error) {
	// On Linux, the program gets a signal when the thread that started it exits. Without the lock,
	// another test's server could take that thread over, and end it when the server stops.
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	path, err := find(program)
	if err != nil {
		return "", err
	}
	var stderr strings.Builder
	cmd := s.as.command(path, args...)
	cmd.Dir, cmd.Stderr = s.dir, &stderr
	out, err := cmd.Output()
	if err != nil {
		// Include the tail of stdout, because initdb reports a fatal signal there.
		return "", fmt.Errorf("%s: %w: %s%s", program, err, stderr.String(), out[max(0, len(out)-1000):])
	}
	return strings.TrimSpace(string(out)), nil
}

// Dir returns the folder of the server. Its data is in the subfolder data.
func (s *Server) Dir() string { return s.dir }

// WriteFile writes a file in the folder of the server, which only the server's user may read.
func (s *Server) WriteFile(name string, data []byte) error {
	path := filepath.Join(s.dir, name)
	if err := os.WriteFile(path, data, 0o600); err != nil {
		return err
	}
	return s.as.own(path)
}

// BaseBackup copies the data of s with pg_basebackup, passing args as extra arguments, and returns
// a new server with the copy. Call [Server.Run] to start that server.
func (s *Server) BaseBackup(opt Options, args ...string) (*Server, error) {
	backup, err := prepare(opt)
	if err != nil {
		return nil, err
	}
	args = append([]string{"--dbname", s.URL("postgres"), "--pgdata", backup.data, "--checkpoint", "fast", "--no-sync"}, args...)
	if _, err := backup.Tool("pg_basebackup", args...); err != nil {
		return nil, errors.Join(err, os.RemoveAll(backup.dir))
	}
	return backup, nil
}

// Standby starts a server that follows s by streaming replication.
func (s *Server) Standby() (*Server, error) {
	standby, err := s.BaseBackup(Options{}, "--write-recovery-conf")
	if err != nil {
		return nil, err
	}
	if err := standby.Run(); err != nil {
		standby.Stop()
		return nil, err
	}
	return standby, nil
}

// Shutdown stops the server cleanly, as pg_ctl stop does, and keeps its data so that [Server.Run]
// can restart it.
func (s *Server) Shutdown() error {
	if err := s.Signal(syscall.SIGINT); err != nil {
		return err
	}
	<-s.ended
	return nil
}
