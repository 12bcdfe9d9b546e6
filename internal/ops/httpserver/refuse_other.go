//go:build !linux

package httpserver

import "net"

// refuseConnections works only on Linux. On other systems, connections made at the moment
// when the listener closes are lost.
func refuseConnections(*net.TCPListener) bool { return false }
