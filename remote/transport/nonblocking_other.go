//go:build !linux

package transport

import (
	"net"
	"time"
)

// setUserTimeout does nothing: there is no portable option, and the write deadline has to
// suffice.
func setUserTimeout(net.Conn, time.Duration) {}

// nonblockingIO is a stub, because non-blocking socket access is only implemented on Linux.
type nonblockingIO struct{}

func newNonblockingIO(net.Conn) *nonblockingIO { return nil }

func (*nonblockingIO) read([]byte) int  { return 0 }
func (*nonblockingIO) readError() error { return nil }
func (*nonblockingIO) write([]byte) int { return 0 }
