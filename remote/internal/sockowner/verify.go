package sockowner

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"syscall"
)

// Conn describes a TCP connection as one of its ends sees it.
type Conn struct {
	Local, Remote netip.AddrPort
	Dialed        bool // set if this end has opened the connection
}

// OtherUserError reports that the other end of a connection belongs to another user.
type OtherUserError struct{ UID uint32 }

// Error names the other user.
func (e *OtherUserError) Error() string {
	return fmt.Sprintf("belongs to another user of this machine (uid %d)", e.UID)
}

var errNoOwner = errors.New("no process holds the other end of the connection: it was closed, or its address is translated")

// socket is what the kernel reports about a TCP socket.
type socket struct {
	uid       uint32
	listening bool
	// held is set if a process has the socket open. Otherwise uid is meaningless, and often root's.
	held bool
}

// lookup returns the socket with the given addresses, or else the listener at local. It returns the
// zero value if there is neither.
type lookup func(local, remote netip.AddrPort) (socket, error)

// Verify returns nil if the other end of c belongs to the user of this process, or is on another
// machine or in another network namespace. Call it after the other end has sent something, because
// a connection has no owner until it is accepted.
//
// The error is an [OtherUserError] for another user, and matches errors.ErrUnsupported if this
// system doesn't report owners at all. After any other error, the owner is unknown.
func Verify(c Conn) error { return verify(c, find, uint32(os.Geteuid())) }

func verify(c Conn, find lookup, user uint32) error {
	c.Local, c.Remote = plain(c.Local), plain(c.Remote)
	s, err := find(c.Remote, c.Local)
	if err == nil && c.Dialed && !s.held {
		// An acceptor closes its socket right after a short answer, so ask for its listener. No
		// connection has the port 0.
		s, err = find(c.Remote, netip.AddrPortFrom(c.Local.Addr(), 0))
	}
	if err != nil {
		return err
	}
	if !s.held || s.listening {
		// A process could write its messages and close its socket at once, so a missing socket is
		// only harmless if it can't have been here.
		if here, err := isOwnAddress(c.Remote.Addr()); !here || err != nil {
			return err
		}
		if !s.held || !c.Dialed {
			return errNoOwner
		}
	}
	if s.uid != user {
		return &OtherUserError{UID: s.uid}
	}
	return nil
}

// plain returns a without a zone, and with an IPv4 address in its own form.
func plain(a netip.AddrPort) netip.AddrPort {
	return netip.AddrPortFrom(a.Addr().Unmap().WithZone(""), a.Port())
}

// isOwnAddress reports whether ip belongs to this network namespace. Only such an address can be
// bound. The list of interfaces would need netlink, which a sandbox may forbid.
func isOwnAddress(ip netip.Addr) (bool, error) {
	c, err := net.ListenUDP("udp", net.UDPAddrFromAddrPort(netip.AddrPortFrom(ip, 0)))
	switch {
	case err == nil:
		return true, c.Close()
	case errors.Is(err, syscall.EADDRNOTAVAIL):
		return false, nil
	}
	return false, err
}
