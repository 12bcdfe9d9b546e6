//go:build unix

package multinode

import (
	"fmt"
	"io"
	"os/exec"
	"syscall"
)

// hasSignals indicates whether the operating system can interrupt, terminate and freeze a process.
const hasSignals = true

// watchdogScript kills its process group when its input ends. The kernel closes the input when the
// test binary ends, in whatever way.
const watchdogScript = `trap '' HUP INT QUIT TERM; read line; kill -s KILL 0`

// group is a Unix process group that contains a process and its descendants. Its leader is a
// watchdog shell that kills the group when the test binary exits. The watchdog starts first, so
// that the process can never be orphaned and the group's id isn't reused before close.
type group struct {
	watchdog      *exec.Cmd
	watchdogStdin io.Closer
}

func startGroup(cmd *exec.Cmd) (*group, error) {
	g := &group{watchdog: exec.Command("/bin/sh", "-c", watchdogScript)}
	g.watchdog.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	var err error
	if g.watchdogStdin, err = g.watchdog.StdinPipe(); err == nil {
		err = g.watchdog.Start()
	}
	if err != nil {
		return nil, fmt.Errorf("start a watchdog: %w", err)
	}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pgid: g.id()}
	if err := cmd.Start(); err != nil {
		g.close()
		return nil, err
	}
	return g, nil
}

func (g *group) id() int { return g.watchdog.Process.Pid }

// freeze suspends all processes of the group with SIGSTOP, except the watchdog.
func (g *group) freeze() {
	_ = syscall.Kill(-g.id(), syscall.SIGSTOP)
	_ = syscall.Kill(g.id(), syscall.SIGCONT)
}

func (g *group) resume() { _ = syscall.Kill(-g.id(), syscall.SIGCONT) }

func (g *group) quit() { _ = syscall.Kill(-g.id(), syscall.SIGQUIT) }

// close kills all processes of the group, including its watchdog shell. Call it once.
func (g *group) close() {
	_ = syscall.Kill(-g.id(), syscall.SIGKILL)
	_ = g.watchdogStdin.Close()
	_ = g.watchdog.Wait() // it was killed
}
