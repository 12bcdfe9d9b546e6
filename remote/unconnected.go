package remote

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"strings"
	"syscall"

	"github.com/troupe-go/troupe/internal/wire"
	"github.com/troupe-go/troupe/remote/internal/proto"
	"github.com/troupe-go/troupe/remote/transport"
)

// NotConnected is published when an attempt to connect to an address has failed. That may
// happen up to twenty times a second for each node that something is sent to.
type NotConnected struct {
	Addr  string
	UID   uint64 // of the incarnation that has answered; 0: unknown
	Cause Cause
	// Text says what the node at the address did or is, and the fix: "refuses the
	// connection: nothing listens there".
	Text string
}

// NotConnectedError is the cause of dead letters that have waited for a connection without
// success, and part of the error of an ask that has. Its fields are the fields of [NotConnected].
type NotConnectedError NotConnected

// Error names the address, the cause and the fix.
func (e *NotConnectedError) Error() string { return e.Addr + " " + e.Text }

// Cause is why a node isn't connected to another one.
type Cause uint8

// The causes.
const (
	// CauseRefused: the machine is there, and nothing listens at the address.
	CauseRefused Cause = iota + 1
	// CauseUnknown: the host name can't be looked up.
	CauseUnknown
	// CauseSilent: there is no answer: the machine is down, or can't be reached.
	CauseSilent
	// CauseTLS: one of the two uses TLS and the other doesn't, or they don't trust
	// each other's certificates.
	CauseTLS
	// CauseSecret: the two nodes don't have a secret in common.
	CauseSecret
	// CauseCluster: the node there belongs to another cluster.
	CauseCluster
	// CauseAddress: the node there is known by another address.
	CauseAddress
	// CauseSelf: it is this very node, which is known by another address.
	CauseSelf
	// CauseVersion: the two nodes have no version of the protocol in common.
	CauseVersion
	// CauseGone: the node there has declared this incarnation dead; see [DeclaredDead].
	CauseGone
	// CauseOther: anything else, see the text.
	CauseOther
)

// textDialing describes a node to which a connection is being opened.
const textDialing = "hasn't answered the attempt to connect yet: it may be down or unreachable, or the port may belong to another program"

// causeOf returns why there is no connection, or why it ended before the handshake was
// done.
func causeOf(err error) (Cause, string) {
	var dns *net.DNSError
	var timeout net.Error
	var alert tls.AlertError
	var op *net.OpError // an alert of the other end, which has refused this node's certificate
	switch {
	case errors.Is(err, syscall.ECONNREFUSED):
		return CauseRefused, "refuses the connection: nothing listens there"
	case errors.As(err, &dns) && !dns.IsTimeout:
		return CauseUnknown, fmt.Sprintf(`can't be looked up: the name "%s" is not known here (%s): correct it, or the DNS settings of this machine`, wire.Printable(dns.Name), wire.Printable(dns.Err))
	case errors.Is(err, transport.ErrTLS) || errors.As(err, &alert) || errors.As(err, &op) && op.Op == "remote error":
		return CauseTLS, "can't be talked to over TLS: " + wire.Printable(err.Error())
	case errors.Is(err, errUnanswered) || errors.As(err, &timeout) && timeout.Timeout():
		return CauseSilent, "doesn't answer: it is down, or something between the two drops what is sent"
	case errors.Is(err, errNoMore) || errors.Is(err, net.ErrClosed) || errors.Is(err, syscall.ECONNRESET) || strings.HasSuffix(err.Error(), "EOF"):
		return CauseOther, "closes the connection and says nothing: see the log there; perhaps only one of the two uses TLS"
	}
	return CauseOther, "can't be reached: " + wire.Printable(err.Error())
}

// causeOfRefusal returns what the refusal of the node at addr means for this one.
func causeOfRefusal(f proto.Refusal, self proto.Identity, addr string) (Cause, string) {
	switch f.Code {
	case proto.RefusedSelf:
		return CauseSelf, fmt.Sprintf("is this very node, which is known as %s: write that address instead, on all nodes, or set Advertise to %s", self.Addr, addr)
	case proto.RefusedAddress:
		if f.Theirs == "" {
			return CauseAddress, f.Text
		}
		return CauseAddress, fmt.Sprintf("is known as %s: write that address instead, or set Advertise to %s there", f.Theirs, addr)
	case proto.RefusedCluster:
		if f.Theirs == "" {
			return CauseCluster, fmt.Sprintf(`belongs to another cluster, this node to "%s": give both nodes the same name, or other addresses`, wire.Printable(self.Cluster))
		}
		return CauseCluster, fmt.Sprintf(`belongs to cluster "%s", this node to "%s": give both nodes the same name, or other addresses`, f.Theirs, wire.Printable(self.Cluster))
	case proto.RefusedSecret:
		return CauseSecret, f.Text
	case proto.RefusedName:
		return CauseTLS, "doesn't believe that this node is the one it claims to be: " + f.Text
	case proto.RefusedGone:
		return CauseGone, "has declared this node dead: " + f.Text
	case proto.RefusedVersion:
		if f.Speaks.Newest == proto.PreRelease && f.Text != "" { // release 0.2 names its versions in the text only
			return CauseVersion, fmt.Sprintf("speaks other versions than this node, which speaks %v; it says: %s", self.Speaks(), f.Text)
		}
		return CauseVersion, proto.Mismatch(self, f.Speaks)
	}
	return CauseOther, "turns this node away: " + f.Text
}
