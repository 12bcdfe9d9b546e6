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
		return // the connection is closed, which its first use will report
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
	failed   error                 // error of a failed non-blocking read
	doRead   func(fd uintptr) bool // read callback, created once to avoid an allocation per call
	doWrite  func(fd uintptr) bool
}

// newNonblockingIO returns a non-blocking reader and writer for c, or nil if c isn't a socket.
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
		// After an error, the blocking write retries and reports it.
		s.put, _ = syscall.Write(int(fd), s.out)
		return true
	}
	return s
}

// read reads into b without blocking, and returns the number of bytes. It returns 0 if no data is
// available yet, and a negative number at EOF or after an error.
func (s *nonblockingIO) read(b []byte) int {
	s.in, s.got = b, -1
	_ = s.raw.Read(s.doRead)
	s.in = nil
	return s.got
}

// readError returns the error of a failed non-blocking read. The error has to be saved, because the
// kernel reports a reset only once; a further read would mistake it for an orderly close.
func (s *nonblockingIO) readError() error { return s.failed }

// write writes as much of b as possible without blocking, and returns the number of bytes written.
func (s *nonblockingIO) write(b []byte) int {
	s.out, s.put = b, 0
	_ = s.raw.Write(s.doWrite)
	s.out = nil
	return max(s.put, 0)
}
