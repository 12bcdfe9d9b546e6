package core_test

import (
	"encoding/hex"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/ddata/internal/core"
	"github.com/troupe-go/troupe/ddata/internal/crdt"
	"github.com/troupe-go/troupe/internal/testing/bound"
	"github.com/troupe-go/troupe/internal/testing/wiretest"
)

func wireScope(t testing.TB) codec.Scope {
	reg := codec.NewRegistry()
	require.NoError(t, core.RegisterTypes(reg))
	return codec.Scope{Registry: reg}
}

// items returns one item of each kind, with whole values and deltas.
func items() []core.Item {
	count, _ := crdt.Counter{}.Add(7, 300)
	count, less := count.Add(8, -2)
	grow, _ := crdt.Grow{}.Add("on")
	set, added := crdt.Keyed{}.Put(7, "pen", nil)
	_, removed := set.Remove("pen")
	counts, _ := crdt.Keyed{}.Put(8, "ink", less)
	return []core.Item{
		{Key: "count", Type: "PNCounter", Value: count},
		{Key: "less", Type: "PNCounter", Value: less},
		{Key: "name", Type: "LWWRegister of string", Value: crdt.Register{}.Set(7, -1, "ada")},
		{Key: "flag", Type: "Flag", Value: grow},
		{Key: "set", Type: "ORSet of string", Value: set},
		{Key: "added", Type: "ORSet of string", Value: added},
		{Key: "removed", Type: "ORSet of string", Value: removed},
		{Key: "map", Type: "ORMap of string to PNCounter", Value: counts},
		{Key: "deleted", Type: "Flag"},
	}
}

// golden has the bytes of every message. Nodes of other versions read them, so a changed
// message needs a new name.
var golden = []wiretest.Message{
	{"troupe.ddata.Changes.v1", core.Changes{Items: items()}, "0905636f756e7409504e436f756e746572010100020000000000000007ac020000000000000000080002046c65737309504e436f756e7465720101000100000000000000080002046e616d65154c57575265676973746572206f6620737472696e6701020100000000000000070361646104666c616704466c6167010301026f6e037365740f4f52536574206f6620737472696e67010400010000000000000007010000010370656e01000000000000000701000561646465640f4f52536574206f6620737472696e67010401010000000000000007010000010370656e01000000000000000701000772656d6f7665640f4f52536574206f6620737472696e67010401010000000000000007010000010370656e00036d61701c4f524d6170206f6620737472696e6720746f20504e436f756e7465720104000100000000000000080100000103696e6b0100000000000000080101010001000000000000000800020764656c6574656404466c616700"},
	{"troupe.ddata.Imports.v1", core.Imports{Items: items()[3:4]}, "0104666c616704466c6167010301026f6e"},
	{"troupe.ddata.Sums.v1", core.Sums{Sums: []uint64{1, 1 << 63}}, "0200000000000000018000000000000000"},
	{"troupe.ddata.Write.v1", core.Write{Request: 300, Items: items()[8:]}, "ac02010764656c6574656404466c616700"},
	{"troupe.ddata.Written.v1", core.Written{Request: 300, Refused: []core.Refusal{{Key: "k", Why: "no"}}}, "ac0201016b026e6f"},
	{"troupe.ddata.Read.v1", core.Read{Request: 300, Key: "k"}, "ac02016b"},
	{"troupe.ddata.Found.v1", core.Found{Request: 300, Known: true, Item: items()[3]}, "ac020104666c616704466c6167010301026f6e"},
	{"troupe.ddata.Digests.v1", core.Digests{Part: 1, Parts: 2, Keys: []core.Digest{{Key: "k", Sum: 3}}}, "010201016b0000000000000003"},
	{"troupe.ddata.Want.v1", core.Want{Keys: []string{"k", "l"}}, "02016b016c"},
	{"troupe.ddata.Pull.v1", core.Pull{After: "k"}, "016b"},
	{"troupe.ddata.Page.v1", core.Page{Items: items()[3:4], More: true}, "01000104666c616704466c6167010301026f6e"},
	{"troupe.ddata.Count.v1", core.Count{Replicas: []crdt.Replica{7, 8}, Members: 9}, "02000000000000000700000000000000080000000000000009"},
	{"troupe.ddata.Counted.v1", core.Counted{Set: 1, Trace: 2}, "00000000000000010000000000000002"},
	{"troupe.ddata.Prune.v1", core.Prune{Set: 1}, "0000000000000001"},
	{"troupe.ddata.WantPast.v1", core.WantRetired{Set: 1}, "0000000000000001"},
	{"troupe.ddata.Past.v1", core.Retired{Replicas: []crdt.Replica{7, 8}}, "0200000000000000070000000000000008"},
	{"troupe.ddata.Reconcile.v1", core.Reconcile{Key: "k", Type: "set", Turn: 1, Summary: listed()}, "016b037365740101000000000000000701000001000001c3961653b8897a1e01000000000000000701"},
}

// listed returns the summary with which a set of one element answers an empty set.
func listed() crdt.Summary {
	turn, _ := crdt.Reconcile(items()[4].Value, crdt.Summarize(crdt.Keyed{}), nil)
	return turn.Reply
}

func TestWireFormIsPinned(t *testing.T) {
	s := wireScope(t)
	wiretest.Pinned(t, s, golden)
	wiretest.Complete(t, core.RegisterTypes, golden)
}

// A message with an optional field begins with its bytes without the field, which is all that
// earlier releases read. The time of a deletion is part of the type.
func TestOptionalFieldsArePinned(t *testing.T) {
	wiretest.Pinned(t, wireScope(t), []wiretest.Message{
		{"troupe.ddata.Changes.v1", core.Changes{Hello: &core.Hello{Settings: 2, Ask: true, Replicas: []crdt.Replica{7}}}, "00" + "01" + "0000000000000002" + "01" + "010000000000000007" + "01" + "01"},
		{"troupe.ddata.Changes.v1", core.Changes{Items: []core.Item{{Key: "k", Type: "Flag", Deleted: 12}}}, "01016b" + "0f466c6167" + "0064656c65746564203132" + "00"},
		{"troupe.ddata.Read.v1", core.Read{Request: 300, Key: "k", Fingerprint: 5}, "ac02016b" + "01" + "0000000000000005"},
		{"troupe.ddata.Changes.v1", core.Changes{Hello: &core.Hello{Settings: 2}}, "00" + "01" + "0000000000000002" + "0000" + "01" + "01"},
		{"troupe.ddata.Read.v1", core.Read{Request: 300, Key: "k", Fingerprint: 5, Window: 2}, "ac02016b" + "01" + "0000000000000005" + "01" + "02"},
		{"troupe.ddata.Found.v1", core.Found{Request: 300, Known: true, Item: items()[3], Fingerprint: 5}, "ac020104666c616704466c6167010301026f6e" + "01" + "0000000000000005"},
		{"troupe.ddata.Written.v1", core.Written{Request: 300, Survivors: []string{"k"}}, "ac0200" + "01" + "01016b"},
		{"troupe.ddata.Found.v1", core.Found{Request: 300, Comparison: core.Different}, "ac0200" + "01" + "02"},
		{"troupe.ddata.Digests.v1", core.Digests{Part: 1, Parts: 2, Sum: 3}, "010200" + "01" + "0000000000000003"},
		{"troupe.ddata.Page.v1", core.Page{Omitted: []string{"k"}}, "000000" + "01" + "01016b"},
		{"troupe.ddata.Page.v1", core.Page{ZoneWait: 300 * time.Millisecond, StoreWait: 2 * time.Millisecond}, "000000" + "01" + "00" + "01" + "ac02" + "02"},
		{"troupe.ddata.Changes.v1", core.Changes{Hello: &core.Hello{Settings: 2, Stores: true, FormerNodes: 3}}, "00" + "01" + "0000000000000002" + "0000" + "01" + "01" + "01" + "03"},
	})
}

func TestMalformedMessagesAreRefused(t *testing.T) {
	s := wireScope(t)
	for name, text := range map[string]string{
		"troupe.ddata.Changes.v1":   "ffffffff0f",                                                               // a count beyond the bytes
		"troupe.ddata.Reconcile.v1": "016b017400" + "000000" + "01" + "0000" + "09" + "0000000000000000" + "00", // a range of an unknown kind
		"troupe.ddata.Sums.v1":      "00",                                                                       // no parts
		"troupe.ddata.Digests.v1":   "020200",                                                                   // the third of two parts
		"troupe.ddata.Write.v1":     "01016b0174" + "01" + "09",                                                 // a value of an unknown kind
	} {
		b, err := hex.DecodeString(text)
		require.NoError(t, err)
		_, err = s.Registry.Decode(s, name, b)
		require.ErrorIs(t, err, codec.ErrMalformed, name)
	}
}

// FuzzDecode checks that any input is either refused, or decodes to a message with a stable encoding.
// Maps of values need more memory than their encoding, but only in proportion to it.
func FuzzDecode(f *testing.F) {
	s := wireScope(f)
	for _, m := range golden {
		b, err := hex.DecodeString(m.Bytes)
		require.NoError(f, err)
		f.Add(m.Name, b)
	}
	f.Fuzz(func(t *testing.T, name string, b []byte) {
		if _, err := s.Registry.Named(name); err != nil {
			return
		}
		var msg any
		var err error
		bound.Allocation(t, 500*len(b), func() { msg, err = s.Registry.Decode(s, name, b) })
		if err != nil {
			return
		}
		_, once, err := s.Registry.Encode(s, nil, msg)
		require.NoError(t, err)
		back, err := s.Registry.Decode(s, name, once)
		require.NoError(t, err)
		_, twice, err := s.Registry.Encode(s, nil, back)
		require.NoError(t, err)
		require.Equal(t, once, twice)
	})
}
