package audit

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/testing/wiretest"
)

func wireScope(t testing.TB) codec.Scope {
	reg := codec.NewRegistry()
	require.NoError(t, Register(reg))
	return codec.Scope{Registry: reg}
}

// golden holds the encoding of every message. Nodes of other versions decode these bytes, so a changed
// message needs a new name.
var golden = []wiretest.Message{
	{"troupe.audit.Question.v1", question{Round: 300}, "ac02"},
	{"troupe.audit.Report.v1", report{From: a, Round: 2, What: "x", Claims: []Claim{{-1, actor.Epoch{Cluster: 1, Node: 2, Count: 3}}, {7, actor.Epoch{}}}},
		"03613a310000000000000001" + "02" + "0178" + "02" + "00" + "00000000000000010203" + "08" + "00000000000000000000"},
}

func TestWireFormIsPinned(t *testing.T) { wiretest.Pinned(t, wireScope(t), golden) }

func FuzzDecode(f *testing.F) { wiretest.Fuzz(f, wireScope(f), golden) }
