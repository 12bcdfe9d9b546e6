package remote

import (
	"errors"
	"net"
	"runtime"

	"github.com/troupe-go/troupe/internal/clustered/ownaddr"
	"github.com/troupe-go/troupe/remote/internal/sockowner"
	"github.com/troupe-go/troupe/remote/transport"
)

// otherUserRemedy completes the error about a peer that belongs to another user.
const otherUserRemedy = ": run both nodes as one user, or give them a shared secret"

// isForOwnUser reports whether a node with this configuration talks only to its own user on
// connections without TLS. That is so if it would otherwise make every local process a member.
//
// There are two exceptions. A node that gives unknown peers a lesser class expects them. A node that
// advertises another machine's or interface's address is reached through a proxy, which usually runs
// as another user.
func (c Config) isForOwnUser() bool {
	listen, _, _ := net.SplitHostPort(c.Listen)
	advertised, _, _ := net.SplitHostPort(c.Advertise)
	proxied := c.Advertise != "" && advertised != listen && !ownaddr.IsLoopback(c.Advertise)
	return len(c.Secrets) == 0 && c.Access.Default == Member && !proxied
}

// verifyUser returns an error if this node talks only to its own user, and can't confirm that the
// other end of conn belongs to that user. Call it when the first frame has arrived.
func (n *node) verifyUser(conn transport.Conn, dialed bool) error {
	socket, ok := conn.(transport.SocketConn)
	if _, secure := conn.(transport.SecureConn); !ok || secure || !n.cfg.isForOwnUser() {
		return nil
	}
	local, remote := socket.SocketAddrs()
	err := sockowner.Verify(sockowner.Conn{Local: local, Remote: remote, Dialed: dialed})
	if !errors.Is(err, errors.ErrUnsupported) {
		return err
	}
	if runtime.GOOS == "linux" { // where the manual promises the check
		n.warnOnce("no owners", func() {
			n.log().Warn().Err(err).Msg("other users of this machine can connect to this node; give the nodes a shared secret")
		})
	}
	return nil
}
