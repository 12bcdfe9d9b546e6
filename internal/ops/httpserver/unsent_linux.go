package httpserver

import (
	"net"

	"golang.org/x/sys/unix"

	"github.com/troupe-go/troupe/internal/ops/sockets"
)

// unsentMax is how many bytes may wait in the kernel under [LimitUnsent]. Data that is on its way to
// the client doesn't count, so the limit doesn't slow a fast link down.
const unsentMax = 32 << 10

// limitUnsent limits the unsent data of conn to unsentMax, and returns the function that restores the
// previous limit. It ignores errors: a connection that is closed or isn't TCP works without the limit.
func limitUnsent(conn net.Conn) (restore func()) {
	previous := swapUnsentMax(conn, unsentMax)
	return func() { swapUnsentMax(conn, previous) }
}

// swapUnsentMax sets the limit of conn, and returns the previous one. 0 stands for the system's default.
func swapUnsentMax(conn net.Conn, limit int) (previous int) {
	sockets.Control(conn, func(fd int) {
		previous, _ = unix.GetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT)
		_ = unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, limit)
	})
	return previous
}
