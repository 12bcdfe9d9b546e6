package management

import (
	"slices"
	"strconv"
	"strings"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/adminapi"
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

// refMax limits a name, in bytes, because another node may have made up the path.
const refMax = 512

func refName(p actor.PID) string {
	if p.IsZero() {
		return ""
	}
	return truncated(p.String())
}

// truncated shortens a name that is too long.
func truncated(name string) string {
	if len(name) > refMax {
		name = strings.ToValidUTF8(name[:refMax], "") + "…"
	}
	return name
}
