package transport

// DialLifeline is like t.Dial, for a connection that will become a lifeline; see [LifelineConn].
// A connection of [TCP] can be a lifeline only if it was dialed with this function, which marks it
// so that the acceptor can detect a proxy.
//
// A transport that wraps or embeds TCP is dialed through its own Dial method, so its connections
// have no mark, and give no proof of death. If DialLifeline were a method of TCP, it would bypass
// the Dial method of a type that embeds TCP.
func DialLifeline(t Transport, addr string, done func(Conn, error)) (cancel func()) {
	if tcp, ok := t.(*TCP); ok {
		return tcp.dial(addr, mark, done)
	}
	return t.Dial(addr, done)
}
