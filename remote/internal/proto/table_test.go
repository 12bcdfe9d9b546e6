package proto

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/testing/bound"
)

// tableOf returns a name table of receivers, senders and type names, as the peer would decode it.
func tableOf(t testing.TB, version uint64, keys [TableKinds][]string) *NameTable {
	t.Helper()
	var reader TableReader
	var table *NameTable
	EachFrame(AppendTable(nil, version, keys), func(kind Kind, frame []byte) {
		require.Equal(t, KindTable, kind)
		require.LessOrEqual(t, len(frame)-HeaderSize, SmallFrameMax, "it fits the way back")
		require.Nil(t, table, "the last frame is the last")
		var err error
		table, err = reader.Frame(frame[HeaderSize+1:])
		require.NoError(t, err)
	})
	return table
}

func targetKey(to actor.Location) string { return string(AppendTargetKey(nil, to)) }
func senderKey(from actor.Location) string {
	return string(AppendSenderKey(nil, goldenSelf, from))
}

// TestTally checks which keys get an index.
func TestTally(t *testing.T) {
	come := func(y *Tally, words ...string) ([TableKinds][]string, bool) {
		for _, w := range words {
			name, n, _ := strings.Cut(w, "*")
			var times int
			_, _ = fmt.Sscan(n, &times)
			for range times {
				y.Count(TableNames, []byte(name))
			}
		}
		return y.Choose()
	}
	y := NewTally(2)
	_, news := come(y, "a*3", "b*2")
	require.False(t, news, "rare keys get none")
	keys, news := come(y, "a*5", "b*9", "c*4")
	require.True(t, news)
	require.Equal(t, []string{"b", "a"}, keys[TableNames], "the most frequent first, up to the limit")
	y.Adopt(keys)
	y.Used[TableNames][0], y.Used[TableNames][1] = 50, 1
	keys, news = come(y, "d*3")
	require.False(t, news, "nothing new is frequent enough: %v", keys)
	keys, news = come(y, "d*60")
	require.True(t, news)
	require.Equal(t, []string{"d", "b"}, keys[TableNames], "the rarest makes room")
	y.Adopt(keys)
	_, news = come(y)
	require.False(t, news)
	_, news = come(NewTally(0), "a*100")
	require.False(t, news, "0 switches it off")

	t.Run("first after 64 messages, then less and less often", func(t *testing.T) {
		y, dues := NewTally(1), []int{}
		for n := range 200_000 {
			if y.Due() {
				dues = append(dues, n+1)
				y.Choose()
			}
		}
		require.Equal(t, []int{64, 320, 1344, 5440, 21824, 54592, 87360, 120128, 152896, 185664}, dues)
	})
	t.Run("however many come: bounded", func(t *testing.T) {
		y := NewTally(TableMax)
		for n := range 100_000 {
			for range tallyLeast {
				y.Count(n%2, fmt.Appendf(nil, "%0400d", n))
			}
			y.Count(TableNames, make([]byte, maxTableKey+1))
		}
		require.Empty(t, y.counts[TableNames])
		require.Len(t, y.counts[TableTargets], maxTally)
		keys, _ := y.Choose()
		size := 0
		for _, k := range append(keys[0], keys[1]...) {
			size += len(k)
		}
		require.LessOrEqual(t, size, maxTableBytes)
		require.LessOrEqual(t, len(AppendTable(nil, 1, keys)), 32<<10, "it fits into half of the way back")
	})
}

func TestMalformedTableFramesAreRejected(t *testing.T) {
	entries := func(kind byte, keys ...string) []byte {
		b := []byte{1, kind}
		for _, k := range keys {
			b = append(append(b, byte(len(k))), k...)
		}
		return b
	}
	for title, frames := range map[string][][]byte{
		"a kind that doesn't exist":   {{1, 4}},
		"fewer entries than it says":  {entries(TableNames, "a"), {1, TableKinds, 0, 0, 2}},
		"the rest of another version": {entries(TableNames, "a"), {2, TableKinds, 0, 0, 1}},
		"an invalid target":           {entries(TableTargets, "\x02x")},
		"a target and more":           {entries(TableTargets, targetKey(actor.Location{Path: "/a"})+"x")},
		"an invalid sender":           {entries(TableSenders, "\x14")},
		"an empty key":                {entries(TableNames, "")},
		"cut off":                     {{1, TableNames, 9, 'a'}},
		"too many entries":            {entries(TableNames, strings.Split(strings.Repeat("x", 257), "")...)},
	} {
		t.Run(title+" => refused", func(t *testing.T) {
			var reader TableReader
			var err error
			for _, f := range frames {
				require.NoError(t, err)
				_, err = reader.Frame(f)
			}
			require.Error(t, err)
		})
	}
}

func FuzzTable(f *testing.F) {
	f.Add(AppendTable(nil, 1, [TableKinds][]string{{targetKey(actor.Location{Path: "/a"})}, {senderKey(actor.Location{})}, {"m"}}))
	f.Fuzz(func(t *testing.T, b []byte) {
		bound.Allocation(t, len(b), func() {
			var reader TableReader
			fs := &Splitter{greeted: true, Max: SmallFrameMax}
			_ = fs.Feed(b, func(frame []byte) error { _, err := reader.Frame(frame[1:]); return err })
		})
		var reader TableReader
		fs := &Splitter{greeted: true, Max: SmallFrameMax}
		_ = fs.Feed(b, func(frame []byte) error {
			table, err := reader.Frame(frame[1:])
			require.LessOrEqual(t, reader.bytes, maxTableBytes+SmallFrameMax)
			if table != nil {
				again := tableOf(t, table.Version, table.Keys)
				require.Equal(t, table.Keys, again.Keys)
			}
			return err
		})
	})
}

// A restarted node may forward a message that its previous process has sent. The receiver must not take
// an actor of the new process for the sender.
func TestASenderOfAnEarlierProcessAtThisAddressIsOmitted(t *testing.T) {
	from := actor.Location{System: goldenSelf.System, Addr: goldenSelf.Addr, UID: goldenSelf.UID, Path: "/user/a", ID: 16}
	require.EqualValues(t, SenderHere, AppendSenderKey(nil, goldenSelf, from)[0])
	from.UID++
	require.Equal(t, []byte{SenderNobody}, AppendSenderKey(nil, goldenSelf, from))
}
