package transport

import (
	"net"
	"syscall"
)

// A proxy that preserves addresses and ports closes a lifeline at its own exit just as the peer's
// operating system would. To detect such a proxy, the dialer marks a lifeline by announcing an
// unusual maximum segment size (MSS) in its SYN. Routers pass the announcement on, whereas a proxy
// opens a connection of its own, with an ordinary size. Unlike urgent data, which stalls some
// proxies, the mark puts nothing into the stream.
const (
	// markedSegment is below the sizes to which tunnels clamp the MSS, and below the 1,024 bytes
	// with which Linux starts to probe a path. If a path needs still smaller segments, the mark is
	// lost, and there is merely no proof of death.
	markedSegment = 1021
	// timestampsSize is the space that the TCP timestamps option takes from each segment, if both
	// ends use it. The size of the IP header doesn't affect the mark, so IPv6 needs no other value.
	timestampsSize = 12
)

// mark makes a socket announce markedSegment when it connects. It is a [net.Dialer.Control].
func mark(_, _ string, raw syscall.RawConn) error {
	return raw.Control(func(fd uintptr) {
		// If the option can't be set, isMarked reports that at both ends.
		_ = syscall.SetsockoptInt(int(fd), syscall.IPPROTO_TCP, syscall.TCP_MAXSEG, markedSegment)
	})
}

// isMarked reports whether the connected socket c sends segments of the marked size. Each end uses
// the smaller of the two announced sizes, so the test is the same for the dialer and the acceptor.
func isMarked(c net.Conn) bool {
	socket, ok := c.(syscall.Conn)
	if !ok {
		return false
	}
	raw, err := socket.SyscallConn()
	if err != nil {
		return false
	}
	size := 0 // remains unmarked after an error
	_ = raw.Control(func(fd uintptr) {
		size, _ = syscall.GetsockoptInt(int(fd), syscall.IPPROTO_TCP, syscall.TCP_MAXSEG)
	})
	return size == markedSegment || size == markedSegment-timestampsSize
}
