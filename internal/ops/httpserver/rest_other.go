//go:build !unix

package httpserver

import "net"

// takeRest returns nil on this platform, so connections that are still in the accept queue when the
// listener closes are lost.
func takeRest(*net.TCPListener) []net.Conn { return nil }
