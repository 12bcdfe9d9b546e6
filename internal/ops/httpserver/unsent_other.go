//go:build !linux

package httpserver

import "net"

// limitUnsent works only on Linux.
func limitUnsent(net.Conn) (restore func()) { return func() {} }
