//go:build !linux

package transport

import (
	"net"
	"syscall"
)

// mark does nothing, because only Linux has lifelines.
func mark(_, _ string, _ syscall.RawConn) error { return nil }

// isMarked returns false, so that no connection becomes a lifeline. On macOS, the kernel also sends
// a FIN when it revokes a socket of a running process, for example because a content filter drops
// the connection. Windows resets the connections of an exited process, so a FIN must have another
// cause. Other systems haven't been tested.
func isMarked(net.Conn) bool { return false }
