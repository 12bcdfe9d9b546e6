package roll

import (
	"slices"
	"strings"

	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/cluster/membership"
)

// callers is a decoded list of callers. Callers that don't fit wait until a member has emptied it.
type callers []membership.Node

// decodeCallers skips the words that it can't parse, so that a damaged record blocks nobody.
func decodeCallers(r lease.Record) (list callers) {
	for word := range strings.FieldsSeq(r.Owner) {
		if n, ok := decodeNode(word); ok {
			list = append(list, n)
		}
	}
	return list
}

func (list callers) text() string {
	words := make([]string, len(list))
	for i, n := range list {
		words[i] = encodeNode(n)
	}
	return strings.Join(words, " ")
}

// with returns the list including n, and true. If n doesn't fit, it returns the list unchanged.
func (list callers) with(n membership.Node) (callers, bool) {
	if slices.Contains(list, n) {
		return list, true
	}
	if longer := append(slices.Clone(list), n); len(longer.text()) <= maxListBytes {
		return longer, true
	}
	return list, false
}

// after returns the record that replaces old with this list.
func (list callers) after(old lease.Record) lease.Record { return successor(old, list.text()) }
