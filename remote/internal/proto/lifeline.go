package proto

import "github.com/troupe-go/troupe/internal/wire"

// Route holds the "host:port" of both ends of a connection, as one of the ends sees them. They are
// empty if the transport doesn't report them.
type Route struct{ Dialer, Acceptor string }

// AppendLifeline appends the frame with which an acceptor establishes a lifeline. The frame's last
// byte is always 1; it states that r would be empty if the acceptor had found a transparent proxy.
// Release 0.11 trusts no lifeline without that byte.
func AppendLifeline(b []byte, r Route) []byte {
	start := len(b)
	b = BeginFrame(b, KindLifeline)
	b = wire.AppendString(b, r.Dialer)
	b = wire.AppendString(b, r.Acceptor)
	return EndFrame(wire.AppendBool(b, true), start)
}

// ReadLifeline parses the body of a frame written by [AppendLifeline]. It skips fields that a newer
// version has added.
func ReadLifeline(b []byte) (Route, error) {
	r := wire.NewReader(b)
	route := Route{Dialer: r.String(), Acceptor: r.String()}
	r.Byte() // a frame without this byte is malformed
	if !IsPlain(route.Dialer, AddrMax) || !IsPlain(route.Acceptor, AddrMax) {
		r.Fail("the addresses of a lifeline are too long, or not visible ASCII")
	}
	return route, r.Err()
}
