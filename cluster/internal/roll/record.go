package roll

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"slices"
	"strconv"
	"strings"

	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/gossip/memberdata"
)

// The protocol stores three lease.Record values in the journal's lease store, so it needs no
// migration, and a backup may include or omit them. No node holds them as leases. Their names
// consist of a prefix and the first 8 bytes of the SHA-256 of the store's owner, in hexadecimal.
// Version counts the writes, and Owner holds up to 300 bytes of words that are separated by spaces:
//
//	troupe-roll-e6744e2735dcb34c     5zwv0k Ek3N8X ?
//	troupe-members-e6744e2735dcb34c  10.0.0.3:2551#qglj! 10.0.0.1:2551#qglj
//	troupe-callers-e6744e2735dcb34c  10.0.0.2:2551#qglj
//
// An entry on the roll is the first six characters of the SHA-256 of a member's advertised address,
// in URL-safe Base64, and "?" marks a call. In the two lists, a node is its address, "#" and its
// incarnation in base 36; "!" marks a member that isn't on the roll. An outdated list is harmless,
// because it names incarnations.
//
// Nothing stored is derived from the cluster's secret. Otherwise every backup and every read-only
// user would have the rights of a member.
const (
	// maxEntries entries and the mark fit into the 300 bytes that every store allows for an owner.
	maxEntries = 40
	callMark   = "?"
)

// maxListBytes is the length that every store allows for the owner of a record. It holds about ten
// nodes with IPv4 addresses.
const maxListBytes = 300

// Record identifies one of the protocol's three records in the database.
type Record string

// The records of the protocol.
const (
	Roll          Record = "troupe-roll-"    // the hashed addresses of the members that use the database
	ListOfMembers Record = "troupe-members-" // the addresses of some members, including those without a store
	ListOfCallers Record = "troupe-callers-" // the addresses of the nodes that wait for an invitation
)

// Name returns the name of the record in a store with the given owner. A cluster that takes the store
// over has another owner, so the members of the former cluster don't keep it from forming.
func (r Record) Name(owner string) string {
	sum := sha256.Sum256([]byte(owner))
	return string(r) + hex.EncodeToString(sum[:8])
}

// encodeNode returns the word that stands for n in the lists of members and of callers.
func encodeNode(n membership.Node) string { return n.Addr + "#" + strconv.FormatUint(n.UID, 36) }

func decodeNode(word string) (_ membership.Node, ok bool) {
	addr, digits, _ := strings.Cut(word, "#")
	uid, err := strconv.ParseUint(digits, 36, 64)
	return membership.Node{Addr: addr, UID: uid}, err == nil && uid != 0 && memberdata.ValidAddr(addr) == nil
}

// entryOf returns the six characters that stand for an address on the roll.
func entryOf(addr string) string {
	sum := sha256.Sum256([]byte(addr))
	return base64.RawURLEncoding.EncodeToString(sum[:])[:6]
}

// content is a decoded roll.
type content struct {
	entries []string
	called  bool // whether a node has marked the roll, and waits for a member to remove the mark
}

func decode(r lease.Record) content {
	words := strings.Fields(r.Owner)
	called := slices.Contains(words, callMark)
	return content{slices.DeleteFunc(words, func(w string) bool { return w == callMark }), called}
}

// after returns the record that replaces old with this content.
func (c content) after(old lease.Record) lease.Record {
	words := slices.Clone(c.entries)
	if c.called {
		words = append(words, callMark)
	}
	return successor(old, strings.Join(words, " "))
}

// successor returns the record that replaces old with the given text.
func successor(old lease.Record, text string) lease.Record {
	// This package uses neither the token nor the TTL, but a store may expect those of a held lease.
	return lease.Record{Version: old.Version + 1, Owner: text, Token: 1, TTL: CallFor}
}
