package multinode

import (
	"fmt"
	"os/exec"
	"syscall"
	"unsafe"
)

// hasSignals indicates whether the operating system can interrupt, terminate and freeze a process.
const hasSignals = false

// Constants of the Windows API.
const (
	jobObjectExtendedLimitInformation = 9
	jobObjectLimitKillOnJobClose      = 0x2000
	processSetQuota                   = 0x0100
)

// jobLimits has the layout of JOBOBJECT_EXTENDED_LIMIT_INFORMATION.
type jobLimits struct {
	_     [2]int64
	flags uint32
	// Pads the struct to 144 bytes (112 on 32-bit systems).
	_ [92 + 32*(unsafe.Sizeof(uintptr(0))/8)]byte
}

// group is a process and its descendants, in a job object. Windows kills them when the handle of the
// job closes, which it does when the test binary ends.
type group struct {
	job syscall.Handle
	pid int
}

func startGroup(cmd *exec.Cmd) (*group, error) {
	kernel := syscall.NewLazyDLL("kernel32.dll")
	job, _, err := kernel.NewProc("CreateJobObjectW").Call(0, 0)
	if job == 0 {
		return nil, fmt.Errorf("create a job object: %w", err)
	}
	g, limits := &group{job: syscall.Handle(job)}, jobLimits{flags: jobObjectLimitKillOnJobClose}
	if ok, _, err := kernel.NewProc("SetInformationJobObject").Call(job, jobObjectExtendedLimitInformation, uintptr(unsafe.Pointer(&limits)), unsafe.Sizeof(limits)); ok == 0 {
		g.close()
		return nil, fmt.Errorf("configure a job object: %w", err)
	}
	if err := cmd.Start(); err != nil {
		g.close()
		return nil, err
	}
	g.pid = cmd.Process.Pid
	// These calls fail if the process has ended already.
	if process, err := syscall.OpenProcess(processSetQuota|syscall.PROCESS_TERMINATE, false, uint32(g.pid)); err == nil {
		_, _, _ = kernel.NewProc("AssignProcessToJobObject").Call(job, uintptr(process))
		_ = syscall.CloseHandle(process)
	}
	return g, nil
}

func (g *group) id() int { return g.pid }

// These signals have no counterpart on Windows; callers check hasSignals.
func (g *group) freeze() {}
func (g *group) resume() {}
func (g *group) quit()   {}

// close kills all processes of the group by closing their job object. Call it once.
func (g *group) close() { _ = syscall.CloseHandle(g.job) }
