package transport

import (
	"net"
	"os"
	"syscall"
	"time"
)

// tcpUserTimeout is TCP_USER_TIMEOUT, the socket option that bounds how long written
// bytes may stay unacknowledged. Without the option, the kernel allows a quarter of an
// hour.
const tcpUserTimeout = 0x12

func setUserTimeout(c net.Conn, d time.Duration) {
	sc, ok := c.(syscall.Conn)
	if !ok {
		return
	}
	raw, err := sc.SyscallConn()
	if err != nil {
		return // the connection is over; its first use reports that
	}
	_ = raw.Control(func(fd uintptr) {
		// Without the option a dead peer is noticed later, by the write deadline.
		_ = syscall.SetsockoptInt(int(fd), syscall.IPPROTO_TCP, tcpUserTimeout, int(d.Milliseconds()))
	})
}

// nonblockingIO reads and writes a socket without ever waiting. One read and one write
// may run at the same time.
type nonblockingIO struct {
	raw      syscall.RawConn
	in, out  []byte
	got, put int
	failed   error                 // of a read
	doRead   func(fd uintptr) bool // made once: a closure for each call would allocate
	doWrite  func(fd uintptr) bool
}

// newNonblockingIO returns nil if c isn't a socket.
func newNonblockingIO(c net.Conn) *nonblockingIO {
	sc, ok := c.(syscall.Conn)
	if !ok {
		return nil
	}
	raw, err := sc.SyscallConn()
	if err != nil {
		return nil
	}
	s := &nonblockingIO{raw: raw}
	s.doRead = func(fd uintptr) bool {
		switch n, err := syscall.Read(int(fd), s.in); {
		case n > 0:
			s.got = n
		case err == syscall.EAGAIN:
			s.got = 0
		case err != nil && err != syscall.EINTR:
			s.failed = os.NewSyscallError("read", err)
		} // the blocking read reports any other outcome
		return true
	}
	s.doWrite = func(fd uintptr) bool {
		s.put, _ = syscall.Write(int(fd), s.out) // the blocking write reports an error
		return true
	}
	return s
}

// read returns how many bytes it has read: 0 if none have arrived yet, a negative number
// if none will.
func (s *nonblockingIO) read(b []byte) int {
	s.in, s.got = b, -1
	_ = s.raw.Read(s.doRead)
	s.in = nil
	return s.got
}

// readError returns the error that a read has met. The kernel reports a reset only once: to a further read, the
// reset looks like an orderly end.
func (s *nonblockingIO) readError() error { return s.failed }

// write returns how many bytes it has written.
func (s *nonblockingIO) write(b []byte) int {
	s.out, s.put = b, 0
	_ = s.raw.Write(s.doWrite)
	s.out = nil
	return max(s.put, 0)
}
