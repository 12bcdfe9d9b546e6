package roll

import (
	"slices"
	"strconv"
	"strings"

	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/cluster/membership"
)

// maxCallersBytes is the length that every store allows for the owner of a record. It holds about
// nine callers with IPv4 addresses; further callers wait until a member has emptied the list.
const maxCallersBytes = 300

// CallersName returns the name of the record that lists the nodes that wait for an invitation. It
// is a stored format, which docs/internals/roll.md specifies.
func CallersName(owner string) string { return "troupe-callers-" + hashOf(owner) }

// callers is a decoded list of callers.
type callers []membership.Node

// decodeCallers skips the words that it can't parse, so that a damaged record blocks nobody.
func decodeCallers(r lease.Record) (list callers) {
	for word := range strings.FieldsSeq(r.Owner) {
		addr, digits, _ := strings.Cut(word, "#")
		if uid, err := strconv.ParseUint(digits, 36, 64); err == nil && membership.ValidAddr(addr) == nil {
			list = append(list, membership.Node{Addr: addr, UID: uid})
		}
	}
	return list
}

func (list callers) text() string {
	words := make([]string, len(list))
	for i, n := range list {
		words[i] = n.Addr + "#" + strconv.FormatUint(n.UID, 36)
	}
	return strings.Join(words, " ")
}

// with returns the list including n, and true. If n doesn't fit, it returns the list unchanged.
func (list callers) with(n membership.Node) (callers, bool) {
	if slices.Contains(list, n) {
		return list, true
	}
	if longer := append(slices.Clone(list), n); len(longer.text()) <= maxCallersBytes {
		return longer, true
	}
	return list, false
}

// after returns the record that replaces old with this list.
func (list callers) after(old lease.Record) lease.Record { return successor(old, list.text()) }
