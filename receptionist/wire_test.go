package receptionist

import (
	"context"
	"encoding/hex"
	"testing"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/receptionist/directory"
	"github.com/troupe-go/troupe/internal/testing/wiretest"
)

func wireScope(t testing.TB) codec.Scope {
	quiet := zerolog.Nop()
	sys, err := actor.NewSystem("wire", actor.Config{Logger: &quiet})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, sys.Stop(context.Background())) })
	require.NoError(t, registerTypes(sys.Registry()))
	return sys.Scope()
}

// golden returns the bytes of every message. Nodes of other versions read them, so a changed
// message needs a new name.
func golden(s codec.Scope) []wiretest.Message {
	far := s.System.(*actor.System).RefAt("b:1", "/user/x")
	tally := directory.Tally{Subscription: 2, Series: 3, Counts: [directory.Slots]uint64{0, 300}, Final: true}
	const tallyBytes = "02" + "03" + "01" + "02" + "00" + "ac02"
	return []wiretest.Message{
		{"troupe.receptionist.Pin.v1", pin{7, "k", true, 2}, "84" + "a3554944" + "07" + "a34b6579" + "a16b" + "a4486f6c64" + "c3" + "ac537562736372697074696f6e" + "02"},
		{"troupe.receptionist.CountedRelay.v1", countedRelay{Key: "k", Msg: "hi", Stamp: directory.Stamp{Publisher: 7, Tally: tally, Slot: 1}}, "0000000000000007" + "01" + tallyBytes + "016b" + "06737472696e67" + "026869"},
		{"troupe.receptionist.Tallies.v1", tallies{Publisher: 7, Tallies: []directory.Tally{tally}}, "0000000000000007" + "01" + tallyBytes},
		{"troupe.receptionist.TalliesChecked.v1", talliesChecked{[]directory.Tally{tally}}, "01" + tallyBytes},
		{"troupe.receptionist.LateTopics.v1", lateTopics{7, directory.NameFilter{0, 4}}, "82" + "a95075626c6973686572" + "07" + "a6546f70696373" + "920004"},
		{"troupe.receptionist.Relay.v1", relay{Key: "k", Msg: "hi"}, "016b" + "06737472696e67" + "026869"},
		{"troupe.receptionist.Entering.v1", registration{Key: "k", Ref: far, Register: true}, "01" + "016b" + "01" + "0477697265" + "03623a31" + "0000000000000000" + "072f757365722f78" + "00"},
	}
}

func TestWireFormIsPinned(t *testing.T) {
	s := wireScope(t)
	wiretest.Exact(t, s, golden(s))
	wiretest.Complete(t, registerTypes, golden(s))
}

func TestMalformedMessagesAreRefused(t *testing.T) {
	s := wireScope(t)
	for title, text := range map[string]string{
		"a key beyond the bytes":       "056b",
		"no published message":         "016b",
		"something after the message":  "016b" + "06737472696e67" + "026869" + "00",
		"a message beyond the bytes":   "016b" + "06737472696e67" + "096869",
		"a message of an unknown type": "016b" + "0178" + "026869",
	} {
		b, err := hex.DecodeString(text)
		require.NoError(t, err)
		_, err = s.Registry.Decode(s, "troupe.receptionist.Relay.v1", b)
		require.Error(t, err, title)
	}
}

func TestCountsBeyondTheSlotsAreRefused(t *testing.T) {
	s := wireScope(t)
	for _, stamp := range []string{"08" + "02030000", "01" + "02030009" + "010101010101010101"} {
		b, err := hex.DecodeString("0000000000000007" + stamp + "016b" + "06737472696e67" + "026869")
		require.NoError(t, err)
		_, err = s.Registry.Decode(s, "troupe.receptionist.CountedRelay.v1", b)
		require.Error(t, err, stamp)
	}
}

func FuzzDecode(f *testing.F) {
	s := wireScope(f)
	wiretest.Fuzz(f, s, golden(s))
}
