package actor

import (
	"cmp"
	"strconv"
	"strings"

	"github.com/troupe-go/troupe/internal/wire"
)

// Location is the full address of an actor: its system, its node and its path. It is the identity
// of a ref.
type Location struct {
	// System is the name of the actor's system.
	System string
	// Addr is the "host:port" at which other nodes reach the system. It is empty for a
	// system without remoting, and for a virtual ref that every node can serve, such as
	// an entity or a singleton.
	Addr string
	// UID identifies one run (incarnation) of the actor's system; see [System.UID]. 0 means
	// whichever system currently runs at Addr.
	UID uint64
	// Path is the absolute path of the actor, such as "/user/account".
	Path string
	// ID distinguishes the actor from others that are spawned at the same path before or after it.
	// A restart by the supervisor doesn't change the ID. 0 means whichever actor has the path.
	ID uint64
}

// String returns the location in the form troupe://system@host:port/path#id.
func (l Location) String() string {
	s := "troupe://" + l.System
	if l.Addr != "" {
		s += "@" + l.Addr
	}
	s += l.Path
	if l.ID != 0 {
		s += "#" + strconv.FormatUint(l.ID, 10)
	}
	return s
}

// compare orders locations by address, UID, path and ID.
func (l Location) compare(o Location) int {
	return cmp.Or(cmp.Compare(l.Addr, o.Addr), cmp.Compare(l.UID, o.UID),
		cmp.Compare(l.Path, o.Path), cmp.Compare(l.ID, o.ID))
}

// Append appends the wire form of the location. The zero Location takes one byte.
func (l Location) Append(b []byte) []byte {
	if l == (Location{}) {
		return append(b, 0)
	}
	b = append(b, 1)
	b = wire.AppendString(b, l.System)
	b = wire.AppendString(b, l.Addr)
	b = wire.AppendUint64(b, l.UID)
	b = wire.AppendString(b, l.Path)
	return wire.AppendUvarint(b, l.ID)
}

// Decode reads what [Location.Append] wrote and returns the remaining bytes.
func (l *Location) Decode(b []byte) (rest []byte, err error) {
	r := wire.NewReader(b)
	*l = readLocation(r)
	return b[len(b)-r.Len():], r.Err()
}

func readLocation(r *wire.Reader) Location {
	switch kind := r.Byte(); {
	case r.Err() != nil || kind == 0:
		return Location{}
	case kind != 1:
		r.Fail("location of kind %d", kind)
		return Location{}
	}
	l := Location{System: r.String(), Addr: r.String(), UID: r.Uint64(), Path: r.String(), ID: r.Uvarint()}
	if r.Err() == nil && !strings.HasPrefix(l.Path, "/") {
		r.Fail("path %.40q is not absolute", l.Path)
	}
	return l
}
