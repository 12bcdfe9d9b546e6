package remote

import (
	"crypto/x509"
	"errors"
	"net/netip"

	"github.com/troupe-go/troupe/remote/transport"
)

var (
	// errNoMore ends a stream that this node no longer reads.
	errNoMore = errors.New("stream is over")
	// errSilent ends an open stream that delivers nothing.
	errSilent = errors.New("nothing comes back on it")
	// errUnanswered ends an attempt to connect that took too long.
	errUnanswered = errors.New("no answer to the handshake in time")
	// errNotDrained ends a stream that was about to be replaced.
	errNotDrained = errors.New("the connection was about to be replaced, but the peer didn't confirm in time what it had received")
	// errClosing is the cause of messages that are dropped because remoting ends.
	errClosing = errors.New("remoting of this node is closed, or about to be")
)

// certificateOf returns the certificate that the other end has shown, nil if none.
func certificateOf(c transport.Conn) *x509.Certificate {
	if s, ok := asCertified(c); ok {
		return s.Certificate()
	}
	return nil
}

// channelBinding identifies an encrypted connection at both ends; nil: not encrypted.
func channelBinding(c transport.Conn) []byte {
	if s, ok := asSecure(c); ok {
		return s.ChannelBinding()
	}
	return nil
}

// revalidate returns an error if the certificate of the other end would be refused now.
func revalidate(c transport.Conn) error {
	if s, ok := asCertified(c); ok && s.Certificate() != nil {
		return s.Revalidate()
	}
	return nil
}

// makeLifeline returns the addresses of both ends; none if the transport doesn't promise what a lifeline needs.
func makeLifeline(c transport.Conn) (local, remote string) {
	if l, ok := c.(transport.LifelineConn); ok {
		local, remote = l.MakeLifeline()
	}
	return canonical(local), canonical(remote)
}

// canonical removes what two ends of a direct connection may spell differently: the IPv6 form of
// an IPv4 address, and the zone, which names a local interface.
func canonical(addr string) string {
	a, err := netip.ParseAddrPort(addr)
	if err != nil {
		return addr
	}
	return netip.AddrPortFrom(a.Addr().Unmap().WithZone(""), a.Port()).String()
}
