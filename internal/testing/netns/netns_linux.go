package netns

import (
	"fmt"
	"os"
	"runtime"
	"syscall"
)

const current = "/proc/thread-self/ns/net"

func create() (file *os.File, err error) {
	err = onThread(func() (err error) {
		if err := syscall.Unshare(syscall.CLONE_NEWNET); err != nil {
			return err
		}
		file, err = os.Open(current)
		return err
	})
	return file, err
}

// Do calls f on a thread in the namespace. The sockets that f opens and the processes that it starts
// stay in the namespace; the goroutines that it starts are outside.
func (n *Namespace) Do(f func() error) error {
	return onThread(func() error {
		if err := setns(n.file); err != nil {
			return fmt.Errorf("enter a network namespace: %w", err)
		}
		return f()
	})
}

// onThread calls f on a locked OS thread, whose network namespace f may change. Afterwards it
// restores the original namespace and unlocks the thread. The thread should stay alive because its
// exit would send the parent-death signal to any child process that f started. If the namespace
// can't be restored, the thread stays locked, so that the Go runtime discards it.
func onThread(f func() error) error {
	result := make(chan error)
	go func() {
		runtime.LockOSThread()
		home, err := os.Open(current)
		if err != nil {
			runtime.UnlockOSThread()
			result <- err
			return
		}
		err = f()
		if now, _ := os.Stat(current); sameFile(home, now) || setns(home) == nil {
			runtime.UnlockOSThread()
		}
		_ = home.Close()
		result <- err
	}()
	return <-result
}

func sameFile(f *os.File, info os.FileInfo) bool {
	own, err := f.Stat()
	return err == nil && os.SameFile(own, info)
}

func setns(file *os.File) error {
	// Package syscall doesn't define SYS_SETNS on every architecture.
	number, known := map[string]uintptr{
		"386": 346, "amd64": 308, "arm": 375, "arm64": 268, "loong64": 268, "ppc64": 350, "ppc64le": 350, "riscv64": 268, "s390x": 339,
	}[runtime.GOARCH]
	if !known {
		return syscall.ENOSYS
	}
	if _, _, errno := syscall.RawSyscall(number, file.Fd(), syscall.CLONE_NEWNET, 0); errno != 0 {
		return errno
	}
	return nil
}
