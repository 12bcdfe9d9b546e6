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
)

// nodeName returns an address in the form that tools expect.
func nodeName(cl *cluster.Cluster, addr string) string { return "troupe://" + cl.Name() + "@" + addr }

// addressOf returns the host and port of the node that a client names. The name may begin
// with any scheme and system, in which a proxy may have merged two slashes into one.
func addressOf(name string) string {
	if _, after, ok := strings.Cut(name, "@"); ok {
		return after
	}
	return name
}

// findMember returns the member at an address. If there are several incarnations, it returns the
// one that isn't leaving.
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

// maxRef limits a name, in bytes, because another node may have made up the path.
const maxRef = 512

func refName(p actor.PID) string {
	if p.IsZero() {
		return ""
	}
	return truncated(p.String())
}

func truncated(name string) string {
	if len(name) > maxRef {
		name = strings.ToValidUTF8(name[:maxRef], "") + "…"
	}
	return name
}

// findNode returns the address of a node whose management can be asked: a member, or this node even
// if it is no member.
func findNode(cl *cluster.Cluster, name string) (addr string, ok bool) {
	addr = addressOf(name)
	return addr, slices.Contains(knownNodes(cl), addr)
}

// knownNodes returns the addresses of all members, and of this node even if it is no member.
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

// validText spells bytes that aren't UTF-8 as \xNN, so that different texts stay different.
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
