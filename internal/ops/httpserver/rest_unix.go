//go:build unix

package httpserver

import (
	"errors"
	"net"
	"os"
	"syscall"
)

// takeRest accepts and returns all connections in l's accept queue, and then immediately shuts the
// listening socket down. It uses system calls, because package net can't report whether the queue
// is empty.
func takeRest(l *net.TCPListener) (rest []net.Conn) {
	raw, err := l.SyscallConn()
	if err != nil {
		return nil
	}
	taken := make([]int, 0, 1024)
	err = raw.Control(func(fd uintptr) {
		for {
			c, _, err := syscall.Accept(int(fd))
			if err == nil {
				taken = append(taken, c)
			} else if !errors.Is(err, syscall.EINTR) && !errors.Is(err, syscall.ECONNABORTED) {
				break
			}
		}
		_ = syscall.Shutdown(int(fd), syscall.SHUT_RD) // if it fails, Close follows soon
	})
	if err != nil {
		return nil
	}
	for _, fd := range taken {
		syscall.CloseOnExec(fd)
		f := os.NewFile(uintptr(fd), "connection")
		if c, err := net.FileConn(f); err == nil {
			rest = append(rest, c)
		}
		_ = f.Close() // FileConn has duplicated the descriptor
	}
	return rest
}
