package management

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/ops/adminapi"
	"github.com/troupe-go/troupe/internal/wire"
)

// nodeName formats addr as troupe://CLUSTER@HOST:PORT, the form that tools written for Akka
// Management expect.
func nodeName(cl *cluster.Cluster, addr string) string { return "troupe://" + cl.Name() + "@" + addr }

// addressOf extracts HOST:PORT from a node name sent by a client. It ignores everything up to an @,
// so it accepts any scheme and system name, even if a proxy has merged the two slashes.
func addressOf(name string) string {
	if _, after, ok := strings.Cut(name, "@"); ok {
		return after
	}
	return name
}

// findMember returns the member at address, and reports whether there is one. Among several
// incarnations, it prefers one whose status is earlier in the life cycle, such as Joining over
// Down.
func findMember(cl *cluster.Cluster, address string) (membership.Member, bool) {
	all := cl.Members()
	at := slices.IndexFunc(all, func(x membership.Member) bool { return x.Addr == addressOf(address) })
	if at < 0 {
		return membership.Member{}, false
	}
	for _, x := range all[at:] {
		if x.Addr == all[at].Addr && x.Status < all[at].Status {
			return x, true
		}
	}
	return all[at], true
}

func memberOf(cl *cluster.Cluster, x membership.Member) adminapi.Member {
	return adminapi.Member{Node: nodeName(cl, x.Addr), NodeUID: strconv.FormatUint(x.UID, 10), Status: statusName(x.Status), Roles: roles(x)}
}

// statusName returns a status in Akka's spelling, such as WeaklyUp.
func statusName(s membership.Status) string {
	var b strings.Builder
	for word := range strings.FieldsSeq(s.String()) {
		b.WriteString(strings.ToUpper(word[:1]) + word[1:])
	}
	return b.String()
}

func roles(x membership.Member) []string { return append([]string{}, x.Roles...) }

// maxRef is the length, in bytes, at which the name of a ref is truncated for display. A path
// received from another node can be very long. The ref of any entity fits, although escaping may
// triple the length of its id.
const maxRef = 1024

func refName(p actor.PID) string {
	if p.IsZero() {
		return ""
	}
	return truncated(p.String())
}

// refDescription returns the words with which the log describes p, or "" if the log shows the ref
// itself. The result is truncated, because another node may have made up the address.
func refDescription(p actor.PID) string {
	at := p.Location()
	return truncated(wire.DescribeTemp(at.Addr, at.Path, at.ID))
}

func truncated(name string) string {
	if len(name) > maxRef {
		name = strings.ToValidUTF8(name[:maxRef], "") + "…"
	}
	return name
}

// findNode extracts HOST:PORT from name, a node name sent by an HTTP client. ok reports whether
// that is the address of a member of this zone, or of this node, which need not be a member.
func findNode(cl *cluster.Cluster, name string) (addr string, ok bool) {
	addr = addressOf(name)
	return addr, slices.Contains(knownNodes(cl), addr)
}

// knownNodes returns the addresses of all members of this zone. It includes this node even if it
// isn't a member.
func knownNodes(cl *cluster.Cluster) (addrs []string) {
	for _, x := range cl.Members() {
		addrs = append(addrs, x.Addr)
	}
	if self := cl.Self().Addr; !slices.Contains(addrs, self) {
		addrs = append(addrs, self)
	}
	return slices.Compact(addrs) // an address may have two incarnations
}

// nodesOfAllZones returns [knownNodes], followed by the members of the other zones.
func nodesOfAllZones(cl *cluster.Cluster) []string {
	addrs := knownNodes(cl)
	for _, z := range cl.State().Zones() {
		for _, x := range z.State.Members() {
			if !slices.Contains(addrs, x.Addr) {
				addrs = append(addrs, x.Addr)
			}
		}
	}
	return addrs
}

// unreachable reports whether a member, or its whole zone, is known to be unreachable.
func unreachable(cl *cluster.Cluster, addr string) bool {
	at := func(x membership.Member) bool { return x.Addr == addr }
	for _, z := range cl.State().Zones() {
		if z.Unreachable && slices.ContainsFunc(z.State.Members(), at) {
			return !slices.ContainsFunc(cl.Members(), at) // the address may have been reused in this zone
		}
	}
	return slices.ContainsFunc(cl.Unreachable(), func(u cluster.Unreachable) bool { return at(u.Member) })
}

// validText escapes the invalid UTF-8 bytes in text as \xNN. Unlike a replacement character, this
// keeps strings with different invalid bytes distinct.
func validText(text string) string {
	if utf8.ValidString(text) {
		return text
	}
	var b strings.Builder
	for len(text) > 0 {
		r, size := utf8.DecodeRuneInString(text)
		if r == utf8.RuneError && size == 1 {
			fmt.Fprintf(&b, `\x%02x`, text[0])
		} else {
			b.WriteString(text[:size])
		}
		text = text[size:]
	}
	return b.String()
}
