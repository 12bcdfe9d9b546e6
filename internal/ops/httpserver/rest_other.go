//go:build !unix

package httpserver

import "net"

// takeRest returns nothing: connections still waiting when the listener closes are lost.
func takeRest(*net.TCPListener) []net.Conn { return nil }
