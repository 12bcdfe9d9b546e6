package sockets

import (
	"net"
	"time"

	"golang.org/x/sys/unix"
)

// isReceiving reports whether the socket of conn holds unread data, or is a TCP socket that has
// received data within the given time. It returns false if conn hides its socket.
func isReceiving(conn net.Conn, within time.Duration) (receiving bool) {
	Control(conn, func(fd int) {
		// In this order, data that the handler reads between the two calls still shows in the second.
		unread, _ := unix.IoctlGetInt(fd, unix.SIOCINQ)
		info, err := unix.GetsockoptTCPInfo(fd, unix.IPPROTO_TCP, unix.TCP_INFO)
		receiving = unread != 0 || err == nil && time.Duration(info.Last_data_recv)*time.Millisecond < within
	})
	return receiving
}

// stallBytes is how much data must arrive on a stalled socket before the kernel wakes its reader.
const stallBytes = 64 << 10

// stallReads keeps small amounts of data from waking a goroutine that waits in a Read of conn. It has
// an effect only on TCP sockets.
func stallReads(conn net.Conn) {
	Control(conn, func(fd int) { _ = unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_RCVLOWAT, stallBytes) })
}
