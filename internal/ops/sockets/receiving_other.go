//go:build !linux

package sockets

import (
	"net"
	"time"
)

// isReceiving works only on Linux, so on this platform a Drain interrupts all reads at once.
func isReceiving(net.Conn, time.Duration) bool { return false }

// stallReads works only on Linux.
func stallReads(net.Conn) {}
