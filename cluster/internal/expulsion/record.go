package expulsion

import (
	"crypto/sha256"
	"encoding/base64"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/troupe-go/troupe/cluster/membership"
)

// The list of expelled members is stored in the Owner field of the lease's record:
//
//	expelled 21:Zk3_aQ 0:p0TxwE,9sLm-B
//
// After the prefix come groups of entries, each with its age in whole seconds at the time of the
// write. The record has ages rather than times, so that the nodes' clocks needn't agree. A node that
// started only recently can still tell that an entry is old enough to be dropped. The lease is
// named <cluster>-downing. Any Owner without the prefix is the holder of a lock.
const (
	listPrefix = "expelled "
	// ownerMax is the length of Owner that every lease store can hold. It fits about 40 entries.
	ownerMax = 300
)

// id identifies one incarnation of a node in the list.
type id string

func idOf(n membership.Node) id {
	sum := sha256.Sum256([]byte(n.String()))
	return id(base64.RawURLEncoding.EncodeToString(sum[:])[:6])
}

// entry is one expelled member.
type entry struct {
	id id
	// since is the time on this node's clock from which the entry's age is measured. It is never
	// before the entry was written.
	since time.Time
}

// list is the set of expelled members, in the order in which they were added.
type list []entry

func (l list) index(of id) int { return slices.IndexFunc(l, func(e entry) bool { return e.id == of }) }

// parseList decodes the Owner field of a record that was read at the time now. ok is false if owner
// is the name of a holder instead of a list.
func parseList(owner string, now time.Time) (l list, ok bool) {
	groups, ok := strings.CutPrefix(owner, listPrefix)
	if !ok {
		return nil, owner == ""
	}
	for group := range strings.FieldsSeq(groups) {
		age, ids, found := strings.Cut(group, ":")
		seconds, err := strconv.ParseUint(age, 10, 32)
		if !found || err != nil {
			return nil, false
		}
		for text := range strings.SplitSeq(ids, ",") {
			l = append(l, entry{id(text), now.Add(-time.Duration(seconds) * time.Second)})
		}
	}
	return l, true
}

// format encodes l, which must not be empty, for a write at the time now.
func (l list) format(now time.Time) string {
	var groups []string
	for i, e := range l {
		age := now.Sub(e.since) / time.Second
		if i > 0 && age == now.Sub(l[i-1].since)/time.Second {
			groups[len(groups)-1] += "," + string(e.id)
			continue
		}
		groups = append(groups, strconv.FormatInt(int64(max(age, 0)), 10)+":"+string(e.id))
	}
	return listPrefix + strings.Join(groups, " ")
}
