package remote

import (
	"cmp"
	"crypto/x509"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/remote/transport"
	"github.com/troupe-go/troupe/testkit/memnet"
)

// Deprecated: Renamed to [transport.Transport].
//
//go:fix inline
type Transport = transport.Transport

// Deprecated: Renamed to [transport.Listener].
//
//go:fix inline
type Listener = transport.Listener

// Deprecated: Renamed to [transport.Conn].
//
//go:fix inline
type Conn = transport.Conn

// Deprecated: Renamed to [transport.Handler].
//
//go:fix inline
type Handler = transport.Handler

// Deprecated: Renamed to [transport.SecureTransport].
//
//go:fix inline
type SecureTransport = transport.SecureTransport

// Deprecated: Renamed to [transport.YieldingConn].
//
//go:fix inline
type YieldingConn = transport.YieldingConn

// Deprecated: Renamed to [transport.TCP].
//
//go:fix inline
type TCP = transport.TCP

// Deprecated: Renamed to [transport.TLS].
//
//go:fix inline
type TLS = transport.TLS

// Deprecated: Renamed to [transport.Keys].
//
//go:fix inline
type Keys = transport.Keys

// Deprecated: Renamed to [memnet.Network].
//
//go:fix inline
type MemNet = memnet.Network

// Deprecated: Renamed to [SpawnRequest].
//
//go:fix inline
type Order = SpawnRequest

// Deprecated: Renamed to [Throttled].
//
//go:fix inline
type Barred = Throttled

// Deprecated: Renamed to [ConnectionRotated].
//
//go:fix inline
type Renewed = ConnectionRotated

// Deprecated: Renamed to [transport.LoadKeys].
//
//go:fix inline
func LoadKeys(certFile, keyFile, authoritiesFile string) (*transport.Keys, error) {
	return transport.LoadKeys(certFile, keyFile, authoritiesFile)
}

// Deprecated: Renamed to [memnet.New].
//
//go:fix inline
func NewMemNet() *memnet.Network { return memnet.New() }

// Deprecated: Renamed to [Remote.PeerUID].
//
//go:fix inline
func (r *Remote) Peer(addr string) uint64 { return r.PeerUID(addr) }

// Deprecated: Renamed to [Remote.RevalidateCertificates].
//
//go:fix inline
func (r *Remote) Recheck() int { return r.RevalidateCertificates() }

// Deprecated: Renamed to [Remote.RotateConnections].
//
//go:fix inline
func (r *Remote) Renew(over time.Duration) { r.RotateConnections(over) }

// Link returns the link to an actor of another node.
//
// Deprecated: Send through the ref that [actor.System.RefOf] returns.
func (r *Remote) Link(to actor.Location) actor.Link { return r.endpoint.linkTo(to) }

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

// asSecure returns c as a transport.SecureConn, adapting the deprecated [SecureConn] if necessary.
// It returns false if c implements neither.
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

// asCertified returns c as a transport.CertifiedConn, adapting the deprecated [CertifiedConn] if
// necessary. It returns false if c implements neither.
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
