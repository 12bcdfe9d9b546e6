package remote

import (
	"cmp"
	"crypto/x509"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/remote/transport"
	"github.com/troupe-go/troupe/testkit/memnet"
)

// Transport is the former name of [transport.Transport].
//
// Deprecated: Use [transport.Transport].
//
//go:fix inline
type Transport = transport.Transport

// Listener is the former name of [transport.Listener].
//
// Deprecated: Use [transport.Listener].
//
//go:fix inline
type Listener = transport.Listener

// Conn is the former name of [transport.Conn].
//
// Deprecated: Use [transport.Conn].
//
//go:fix inline
type Conn = transport.Conn

// Handler is the former name of [transport.Handler].
//
// Deprecated: Use [transport.Handler].
//
//go:fix inline
type Handler = transport.Handler

// SecureTransport is the former name of [transport.SecureTransport].
//
// Deprecated: Use [transport.SecureTransport].
//
//go:fix inline
type SecureTransport = transport.SecureTransport

// YieldingConn is the former name of [transport.YieldingConn].
//
// Deprecated: Use [transport.YieldingConn].
//
//go:fix inline
type YieldingConn = transport.YieldingConn

// TCP is the former name of [transport.TCP].
//
// Deprecated: Use [transport.TCP].
//
//go:fix inline
type TCP = transport.TCP

// TLS is the former name of [transport.TLS].
//
// Deprecated: Use [transport.TLS].
//
//go:fix inline
type TLS = transport.TLS

// Keys is the former name of [transport.Keys].
//
// Deprecated: Use [transport.Keys].
//
//go:fix inline
type Keys = transport.Keys

// MemNet is the former name of [memnet.Network].
//
// Deprecated: Use [memnet.Network].
//
//go:fix inline
type MemNet = memnet.Network

// Order is the former name of [SpawnRequest].
//
// Deprecated: Use [SpawnRequest].
//
//go:fix inline
type Order = SpawnRequest

// Barred is the former name of [Throttled].
//
// Deprecated: Use [Throttled].
//
//go:fix inline
type Barred = Throttled

// Renewed is the former name of [ConnectionRotated].
//
// Deprecated: Use [ConnectionRotated].
//
//go:fix inline
type Renewed = ConnectionRotated

// LoadKeys is the former name of [transport.LoadKeys].
//
// Deprecated: Use [transport.LoadKeys].
//
//go:fix inline
func LoadKeys(certFile, keyFile, authoritiesFile string) (*transport.Keys, error) {
	return transport.LoadKeys(certFile, keyFile, authoritiesFile)
}

// NewMemNet is the former name of [memnet.New].
//
// Deprecated: Use [memnet.New].
//
//go:fix inline
func NewMemNet() *memnet.Network { return memnet.New() }

// Peer is the former name of [Remote.PeerUID].
//
// Deprecated: Use [Remote.PeerUID].
//
//go:fix inline
func (r *Remote) Peer(addr string) uint64 { return r.PeerUID(addr) }

// Recheck is the former name of [Remote.RevalidateCertificates].
//
// Deprecated: Use [Remote.RevalidateCertificates].
//
//go:fix inline
func (r *Remote) Recheck() int { return r.RevalidateCertificates() }

// Renew is the former name of [Remote.RotateConnections].
//
// Deprecated: Use [Remote.RotateConnections].
//
//go:fix inline
func (r *Remote) Renew(over time.Duration) { r.RotateConnections(over) }

// Link returns the link to an actor of another node.
//
// Deprecated: Send through the ref that [actor.System.RefOf] returns.
func (r *Remote) Link(to actor.Location) actor.Link { return r.linkTo(to) }

// Refused is published when nothing listens at Addr.
//
// Deprecated: Subscribe to [NotConnected], and test for [CauseRefused].
type Refused struct{ Addr string }

// PromptConn is the former form of [transport.InlineConn]. Remoting accepts both.
//
// Deprecated: Rename FlushNow to FlushInline.
type PromptConn interface{ FlushNow() }

// SecureConn is the former form of [transport.SecureConn]. Remoting accepts both.
//
// Deprecated: Rename Binding to ChannelBinding, and Entitled to VerifyAddr.
type SecureConn interface {
	Binding() []byte
	Entitled(addr string) error
}

// CertifiedConn is the former form of [transport.CertifiedConn]. Remoting accepts both.
//
// Deprecated: Rename Recheck to Revalidate.
type CertifiedConn interface {
	Certificate() *x509.Certificate
	Recheck() error
}

// asSecure returns c as a secure connection, whichever of the two forms it has.
func asSecure(c transport.Conn) (transport.SecureConn, bool) {
	switch c := c.(type) {
	case transport.SecureConn:
		return c, true
	case SecureConn:
		return formerSecure{c}, true
	}
	return nil, false
}

type formerSecure struct{ SecureConn }

func (c formerSecure) ChannelBinding() []byte       { return c.Binding() }
func (c formerSecure) VerifyAddr(addr string) error { return c.Entitled(addr) }

// asCertified returns c as a connection with a certificate, whichever of the two forms it has.
func asCertified(c transport.Conn) (transport.CertifiedConn, bool) {
	switch c := c.(type) {
	case transport.CertifiedConn:
		return c, true
	case CertifiedConn:
		return formerCertified{c}, true
	}
	return nil, false
}

type formerCertified struct{ CertifiedConn }

func (c formerCertified) Revalidate() error { return c.Recheck() }

// withFallbacks moves the values of deprecated fields into their replacements, unless those
// are set.
func (c Config) withFallbacks() Config {
	c.Connections, c.OrdinaryLanes = cmp.Or(c.Connections, c.OrdinaryLanes), 0
	c.BackpressureTimeout, c.Patience = cmp.Or(c.BackpressureTimeout, c.Patience), 0
	c.RotateEvery, c.RenewEvery = cmp.Or(c.RotateEvery, c.RenewEvery), 0
	return c
}
