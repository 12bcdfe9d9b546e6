package jvm

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"github.com/troupe-go/troupe/internal/testing/servertest"
)

// Command returns a command that runs Java with the server's libraries, and keeps all its files in dir.
// The arguments are Java's flags, the main class, and the arguments of that class.
func (i Installation) Command(dir string, args ...string) *exec.Cmd {
	common := []string{"-XX:-UsePerfData", "-Djava.io.tmpdir=" + dir, "-cp", filepath.Join(i.Libs, "*")}
	cmd := exec.Command(i.Java, append(common, args...)...)
	cmd.Dir = dir
	return cmd
}

// Process is a running server. It is safe for concurrent use.
type Process struct {
	process *os.Process
	log     string // path of the file that receives the server's output
	ended   <-chan struct{}
}

// Start starts cmd and redirects its output to the file at path log, which it truncates first.
func Start(cmd *exec.Cmd, log string) (*Process, error) {
	file, err := os.Create(log)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	cmd.Stdout, cmd.Stderr = file, file
	ended, err := servertest.Run(cmd)
	if err != nil {
		return nil, err
	}
	return &Process{process: cmd.Process, log: log, ended: ended}, nil
}

// Await waits until the server's log contains any of texts. If the server exits first, or five
// minutes pass, Await kills the server and returns an error that includes the tail of the log.
func (p *Process) Await(texts ...string) error {
	limit := time.After(5 * time.Minute)
	for {
		problem := ""
		select {
		case <-p.ended:
			problem = "has ended"
		case <-limit:
			problem = fmt.Sprintf("hasn't logged %q within 5 minutes", texts)
		case <-time.After(100 * time.Millisecond):
		}
		log, _ := os.ReadFile(p.log)
		if problem != "" {
			p.Kill()
			return fmt.Errorf("the server %s:\n%s", problem, log[max(0, len(log)-8000):])
		}
		if slices.ContainsFunc(texts, func(text string) bool { return bytes.Contains(log, []byte(text)) }) {
			return nil
		}
	}
}

// PID returns the id of the process.
func (p *Process) PID() int { return p.process.Pid }

// Kill kills the server, like kill -9, and waits for the process to exit.
func (p *Process) Kill() {
	_ = p.process.Kill() // the process may have exited already
	<-p.ended
}

// Shutdown asks the server to stop in an orderly way, and waits for the process to exit. It kills a
// server that takes more than two minutes, or that the platform can't signal.
func (p *Process) Shutdown() {
	if p.process.Signal(syscall.SIGTERM) == nil {
		select {
		case <-p.ended:
		case <-time.After(2 * time.Minute):
		}
	}
	p.Kill()
}
