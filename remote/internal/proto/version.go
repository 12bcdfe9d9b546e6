package proto

import (
	"fmt"

	"github.com/troupe-go/troupe/internal/base/release"
	"github.com/troupe-go/troupe/internal/wire"
)

// Version is the newest version that this release speaks, OldestVersion the oldest. Two
// nodes use the newest version that both speak.
const (
	Version       = 1
	OldestVersion = 1
)

// Builds from before release 0.2 numbered their protocols 1 to 3, with other layouts
// than version 1 has now. They count as version 0, which no release speaks.
const (
	// PreRelease stands for the protocol of such a build.
	PreRelease = 0
	// featurePreRelease is in every hello of a pre-release build that has the layout of version 1.
	// No release may use the bit.
	featurePreRelease Features = 1 << 2
)

// VersionError is returned for a hello or a welcome of a node that has no version in common with
// this one.
type VersionError struct {
	Theirs release.Protocol
	Addr   string // of a dialer; "": it can't be read
}

// Error names what the other node speaks.
func (e *VersionError) Error() string { return "the other node speaks " + describe(e.Theirs) }

func describe(p release.Protocol) string {
	if p.Newest == PreRelease {
		return "pre-release protocol 0"
	}
	return p.String()
}

// Speaks returns the versions of this node.
func (id Identity) Speaks() release.Protocol {
	return release.Protocol{Oldest: OldestVersion, Newest: id.Can.Version, Release: id.Release}
}

// Mismatch tells the operator of self about a node that has no version in common with self. The
// text continues a sentence whose subject is that node.
func Mismatch(self Identity, theirs release.Protocol) string {
	own := self.Speaks()
	return fmt.Sprintf("speaks %s, and this node speaks %v: %s; if the two are in one cluster, stop all of its old nodes before you start new ones",
		describe(theirs), own, own.Remedy("this node", theirs, "that node"))
}

// RefuseVersion returns the refusal of a dialer that has no version in common with self. Older
// dialers show only the first 128 bytes of its text.
func RefuseVersion(self Identity, theirs release.Protocol) Refusal {
	own := self.Speaks()
	theirs.Release = "" // the dialer knows its own
	return Refusal{Code: RefusedVersion, UID: self.UID, Speaks: own, Text: fmt.Sprintf("%s; dialer: %s, acceptor: %v",
		own.Remedy("the acceptor", theirs, "the dialer"), describe(theirs), own)}
}

// The tags of extensions, which follow the fixed fields of a hello or a refusal.
const (
	tagRelease  = 1 // the sender's release of Troupe
	tagVersions = 2 // the oldest and the newest version of an acceptor that refuses
	tagLifeline = 3 // the incarnation to which a hello asks for a lifeline
)

// extensions are the optional fields of a hello or a refusal.
type extensions struct {
	release.Protocol
	lifeline uint64
}

// append appends the fields that are set.
func (p extensions) append(b []byte) []byte {
	if p.Release != "" {
		b = wire.AppendString(wire.AppendUvarint(b, tagRelease), p.Release)
	}
	if p.Newest != 0 {
		b = wire.AppendBytes(wire.AppendUvarint(b, tagVersions), wire.AppendUvarint(wire.AppendUvarint(nil, p.Oldest), p.Newest))
	}
	if p.lifeline != 0 {
		b = wire.AppendBytes(wire.AppendUvarint(b, tagLifeline), wire.AppendUint64(nil, p.lifeline))
	}
	return b
}

// readExtensions skips unknown tags, and stops at the first bytes that are no extension.
func readExtensions(b []byte) (p extensions) {
	for r := wire.NewReader(b); r.Len() > 0; {
		tag, value := r.Uvarint(), r.Bytes()
		if r.Err() != nil {
			break
		}
		switch tag {
		case tagRelease:
			p.Release = string(value)
		case tagLifeline:
			p.lifeline = wire.NewReader(value).Uint64()
		case tagVersions:
			v := wire.NewReader(value)
			if oldest, newest := v.Uvarint(), v.Uvarint(); v.Err() == nil && newest != 0 {
				p.Oldest, p.Newest = oldest, newest
			}
		}
	}
	return p
}
