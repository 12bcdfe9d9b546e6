package proto

import "github.com/troupe-go/troupe/internal/wire"

// Identity is what a node says about itself in a handshake.
type Identity struct {
	System      string
	Addr        string
	UID         uint64
	Cluster     string
	Fingerprint uint64
	FrameMax    int

	// These are on the wire separately.
	Can     Capabilities
	Release string // of Troupe, for messages; "": unknown
}

// HasOtherTypes reports whether a known node had other message types registered than this
// one when remoting started. Types that higher layers register later don't count.
func (id Identity) HasOtherTypes(own Identity) bool {
	return id.UID != 0 && id.Fingerprint != own.Fingerprint
}

// Capabilities are what a node offers, or for a peer what both ends offer.
type Capabilities struct {
	Version  uint64 // of the protocol
	Features Features
	LargeMax int // the largest message taken in parts; 0: none
}

// Common returns what both ends offer.
func (own Capabilities) Common(theirs Capabilities) Capabilities {
	return Capabilities{
		Version:  min(own.Version, theirs.Version),
		Features: own.Features & theirs.Features,
		LargeMax: min(own.LargeMax, theirs.LargeMax),
	}
}

// Features are optional abilities. A feature is used if both ends offer it. Unknown bits
// are ignored.
type Features uint64

func appendIdentity(b []byte, id Identity) []byte {
	b = wire.AppendString(b, id.System)
	b = wire.AppendString(b, id.Addr)
	b = wire.AppendUint64(b, id.UID)
	b = wire.AppendString(b, id.Cluster)
	b = wire.AppendUint64(b, id.Fingerprint)
	return wire.AppendUvarint(b, uint64(id.FrameMax))
}

func readIdentity(r *wire.Reader) Identity {
	id := Identity{System: r.String(), Addr: r.String(), UID: r.Uint64(), Cluster: r.String(), Fingerprint: r.Uint64()}
	frameMax := r.Uvarint()
	if frameMax < SmallFrameMax || frameMax > 1<<30 {
		r.Fail("frame limit %d", frameMax)
		return Identity{}
	}
	id.FrameMax = int(frameMax)
	switch {
	case id.UID == 0 || id.Addr == "":
		r.Fail("no address or no uid")
	case !IsPlain(id.Addr, AddrMax) || !IsPlain(id.System, SystemNameMax):
		r.Fail("an address of %d bytes and a system name of %d: one of them is too long, or missing", len(id.Addr), len(id.System))
	}
	return id
}

// The features. Bit 2 is reserved; see featurePreRelease.
const (
	// FeatureSecret: the dialer can prove that it knows a secret.
	FeatureSecret Features = 1 << 0
	// FeatureS2: bodies of messages may be compressed.
	FeatureS2 Features = 1 << 1
	// FeatureNotices: the node reports that it has passed the request of an ask on, and takes such reports and cancellations.
	FeatureNotices Features = 1 << 3
	// FeatureCauses: the node takes the report that a handler of its open ask has failed.
	FeatureCauses Features = 1 << 4
	// FeatureLifelines: the node understands a hello that asks for a lifeline.
	FeatureLifelines Features = 1 << 5
)

// Sizes of names, in bytes.
const (
	AddrMax       = 300 // the longest host name, and a port
	SystemNameMax = 64
)

// IsPlain reports whether a string has at most max bytes, all of them visible ASCII.
// Addresses and names must be plain: they are keys, and appear in logs and events.
func IsPlain(s string, max int) bool {
	for i := range len(s) {
		if s[i] <= ' ' || s[i] > '~' {
			return false
		}
	}
	return len(s) <= max
}
