package sockets

import (
	"context"
	"crypto/tls"
	"net"
	"syscall"
	"time"
)

// IsLocal reports whether no other machine can reach a listener with the address addr.
func IsLocal(addr net.Addr) bool {
	tcp, ok := addr.(*net.TCPAddr)
	return !ok || tcp.IP.IsLoopback()
}

// WithoutTLS returns the connection that carries conn if that uses TLS, and otherwise conn.
func WithoutTLS(conn net.Conn) net.Conn {
	if secure, ok := conn.(*tls.Conn); ok {
		return secure.NetConn()
	}
	return conn
}

// Control calls f with the descriptor of the socket that carries conn. It returns false instead if
// conn is closed, or is a wrapper that hides its socket.
func Control(conn net.Conn, f func(fd int)) bool {
	socket, ok := WithoutTLS(conn).(syscall.Conn)
	if !ok {
		return false
	}
	raw, err := socket.SyscallConn()
	return err == nil && raw.Control(func(fd uintptr) { f(int(fd)) }) == nil
}

// Pause blocks for the duration d, or until ctx is done.
func Pause(ctx context.Context, d time.Duration) {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-ctx.Done():
	}
}
