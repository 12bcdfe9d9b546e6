//lint:file-ignore SA1019 S2 is the wire format, although its encoder is deprecated

package proto

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/klauspost/compress/s2"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/testing/bound"
	"github.com/troupe-go/troupe/internal/wire"
)

func TestMessagesSurviveARoundTripInEveryForm(t *testing.T) {
	senders := []actor.Location{
		{}, {System: "shop", Addr: goldenSelf.Addr, UID: goldenSelf.UID, Path: "/user/b", ID: 2}, {System: "shop", Addr: goldenSelf.Addr, Path: "/user/b"},
		{System: "shop", Addr: "x:1", UID: 3, Path: "/user/c", ID: 4}, {System: "shop", Path: "/entity/account/alice"},
	}
	for bits := range 8 {
		for _, uid := range []uint64{0, 7} {
			for _, from := range senders {
				to := actor.Location{Path: "/user/a", ID: 300, UID: uid}
				var keys [TableKinds][]string
				for kind, key := range []string{targetKey(to), senderKey(from), "name"} {
					if bits&(1<<kind) != 0 {
						keys[kind] = []string{key}
					}
				}
				table := tableOf(t, 5, keys)
				frame := EndFrame(append(AppendMessage(nil, goldenSelf, &Form{Table: table}, to, from, 0, "name"), "body"...), 0)
				m, err := ReadMessage(frame[HeaderSize+1:])
				require.NoError(t, err)
				require.Equal(t, bits&1 != 0, m.Flags&TargetForm == TargetIndex)
				require.Equal(t, bits&2 != 0, m.Flags&SenderForm == SenderIndex)
				require.Equal(t, bits&4 != 0, m.Flags&NameIndex != 0)
				require.NoError(t, table.Expand(&m))
				e, err := m.Envelope()
				require.NoError(t, err)
				require.Equal(t, uid, e.TargetUID)
				require.Equal(t, "/user/a 300 name body", fmt.Sprintf("%s %d %s %s", e.Path, e.ID, e.Name, e.Body))
				require.Equal(t, from, e.From.Location(&goldenSelf))
				if bits > 0 {
					require.Error(t, (*NameTable)(nil).Expand(&Message{Flags: frame[HeaderSize+1]}), "an index without a table")
				}
				if bits == 0 {
					require.Equal(t, uid, TargetUID(frame[HeaderSize+1:]))
				}
			}
		}
	}
}

func TestBodiesAreCompressed(t *testing.T) {
	f := &Form{S2: 1 << 10}
	start := AppendMessage(nil, goldenSelf, f, actor.Location{Path: "/a"}, actor.Location{}, 0, "m")
	at := len(start)
	text := []byte(strings.Repeat("all work and no play makes Jack a dull boy, and "+fmt.Sprint(at), 40))
	b, scratch := f.Compress(append(start, text...), at, nil, nil)
	require.Less(t, len(b), at+len(text)/2)
	require.NotZero(t, b[HeaderSize+1]&BodyS2)
	m, err := ReadMessage(EndFrame(b, 0)[HeaderSize+1:])
	require.NoError(t, err)
	body, err := Unpack(m.Body, 1<<20)
	require.NoError(t, err)
	require.Equal(t, text, body)
	_, err = Unpack(m.Body, len(text)-1)
	require.ErrorIs(t, err, ErrTooLarge)

	for title, body := range map[string][]byte{
		"a short one":                       text[:1<<10-1],
		"one that doesn't get shorter":      randomBytes(4096),
		"one that gets suspiciously short":  make([]byte, 1<<20),
		"one in a form without compression": nil,
	} {
		t.Run(title+" => as it is", func(t *testing.T) {
			f := f
			if body == nil {
				body, f = text, BareForm
			}
			start := AppendMessage(nil, goldenSelf, f, actor.Location{Path: "/a"}, actor.Location{}, 0, "m")
			b, _ := f.Compress(append(bytes.Clone(start), body...), len(start), scratch, nil)
			require.Equal(t, append(start, body...), b)
		})
	}
	for title, packed := range map[string][]byte{
		"a bomb":                     {0x80, 0x80, 0x80, 0x80, 0x04, 0, 1, 2},
		"a length that is too large": {0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x7f},
		"nothing":                    {},
		"garbage":                    {200, 1, 2, 3},
	} {
		t.Run(title+" => refused", func(t *testing.T) {
			_, err := Unpack(packed, 1<<30)
			require.Error(t, err)
		})
	}
}

func randomBytes(n int) []byte {
	rnd := rand.New(rand.NewPCG(1, 1))
	b := make([]byte, n)
	for i := range b {
		b[i] = byte(rnd.IntN(256))
	}
	return b
}

// A body that an older release compressed can still be unpacked, even if the current encoder produces
// different bytes.
func TestABodyCompressedByAnOlderReleaseCanBeUnpacked(t *testing.T) {
	frame, err := hex.DecodeString("000000101440022f7000016d6400611101150053")
	require.NoError(t, err)
	e, err := ReadEnvelope(frame[:20][HeaderSize+1:])
	require.NoError(t, err)
	require.Equal(t, strings.Repeat("a", 100), string(e.Body))
}

func FuzzMessage(f *testing.F) {
	keys := [TableKinds][]string{{targetKey(actor.Location{Path: "/a"})}, {senderKey(actor.Location{})}, {"m"}}
	f.Add(EndFrame(append(AppendMessage(nil, goldenSelf, BareForm, actor.Location{Path: "/a", UID: 3}, actor.Location{Path: "/b", Addr: "x"}, 0, "m"), "body"...), 0)[HeaderSize+1:])
	f.Add([]byte{allIndexed, 0, 0, 0, 1, 2})
	f.Add(AppendExtras(AppendMessage(nil, goldenSelf, BareForm, actor.Location{Path: "/a"}, actor.Location{}, 0, "m"), "00-ab", 0)[HeaderSize+1:])
	table := NewNameTable(1, keys)
	f.Fuzz(func(t *testing.T, b []byte) {
		bound.Allocation(t, len(b), func() {
			if m, err := ReadMessage(b); err == nil && table.Expand(&m) == nil {
				_, _ = m.Envelope()
			}
		})
		m, err := ReadMessage(b)
		if err != nil {
			return
		}
		if table.Expand(&m) != nil {
			return
		}
		e, err := m.Envelope()
		require.NoError(t, err, "a message that ReadMessage accepts is valid")
		again, err := ReadMessage(m.append(nil)[HeaderSize+1:])
		require.NoError(t, err)
		require.Equal(t, m.Flags, again.Flags)
		require.Equal(t, string(m.Body), string(again.Body))
		e2, err := again.Envelope()
		require.NoError(t, err)
		require.Equal(t, string(e.Path), string(e2.Path))
		require.Equal(t, string(e.Name), string(e2.Name))
		require.Equal(t, string(e.Trace), string(e2.Trace))
		require.LessOrEqual(t, len(e.Trace), wire.TraceMax)
		if m.Flags&BodyS2 != 0 {
			if body, err := Unpack(m.Body, 1<<20); err == nil {
				require.LessOrEqual(t, len(body), 64<<10+64*len(b))
			}
		}
	})
}

func TestAnEnvelopeCanBeReadFromAFrameWithATruncatedBody(t *testing.T) {
	whole := EndFrame(append(AppendMessage(nil, goldenSelf, BareForm, actor.Location{Path: "/a"}, actor.Location{}, 0, "m"), make([]byte, 100)...), 0)[HeaderSize:]
	for n := range len(whole) {
		e, err := ReadEnvelopeHead(whole[:n])
		if n < len(whole)-100 {
			require.Error(t, err, "%d bytes", n)
			continue
		}
		require.NoError(t, err, "%d bytes", n)
		require.Equal(t, "/a", string(e.Path))
	}
	_, err := ReadEnvelopeHead(append([]byte{byte(KindPart)}, whole[1:]...))
	require.Error(t, err)
}

// FuzzUnpack unpacks random bodies. The memory that this takes is in proportion to the input, and
// to the result if there is one.
func FuzzUnpack(f *testing.F) {
	const most = 1 << 20
	f.Add(s2.Encode(nil, []byte(strings.Repeat("a", 100))))
	f.Add(s2.Encode(nil, []byte("nothing comes twice")))
	f.Add([]byte{0x80, 0x80, 0x80, 0x80, 0x04, 0, 1, 2})
	f.Fuzz(func(t *testing.T, b []byte) {
		costs := len(b)
		if n, err := s2.DecodedLen(b); err == nil && n <= min(most, maxUnpacked(len(b))) {
			costs += n
		}
		bound.Allocation(t, costs, func() { _, _ = Unpack(b, most) })
		out, err := Unpack(b, most)
		if err != nil {
			return
		}
		require.LessOrEqual(t, len(out), min(most, maxUnpacked(len(b))))
		again, err := Unpack(s2.Encode(nil, out), max(most, len(out)))
		if err == nil { // this encoder may compress more than Unpack accepts
			require.Equal(t, string(out), string(again))
		}
	})
}

// extrasFrame returns a message with these extras, without the frame's header and kind.
func extrasFrame(extras []byte) []byte {
	b := AppendMessage(nil, goldenSelf, BareForm, actor.Location{Path: "/p"}, actor.Location{}, 0, "m")
	b[HeaderSize+1] |= withExtras
	return append(wire.AppendBytes(b, extras), "body"...)[HeaderSize+1:]
}

func extra(kind byte, value string) []byte { return wire.AppendString([]byte{kind}, value) }

func TestReadMessageExtractsTheTraceAndKeepsUnknownExtras(t *testing.T) {
	long := strings.Repeat("x", wire.TraceMax)
	for title, c := range map[string]struct {
		extras []byte
		trace  string
		err    string
	}{
		"none":                  {nil, "", ""},
		"a trace":               {extra(extraTrace, "t"), "t", ""},
		"the longest":           {extra(extraTrace, long), long, ""},
		"too long a trace":      {extra(extraTrace, long+"x"), "", ""},
		"several, in any order": {append(append(extra(7, "later"), extra(extraTrace, "t")...), extra(200, "")...), "t", ""},
		"unknown ones":          {append(extra(2, "a"), extra(3, "b")...), "", ""},
		"twice":                 {append(extra(extraTrace, "t"), extra(extraTrace, "u")...), "t", ""},
		"cut off":               {extra(extraTrace, "trace")[:4], "", "extras"},
		"too many":              {extra(9, strings.Repeat("x", maxExtras)), "", "extras of 1027 bytes"},
	} {
		t.Run(title, func(t *testing.T) {
			m, err := ReadMessage(extrasFrame(c.extras))
			if c.err != "" {
				require.ErrorContains(t, err, c.err)
				return
			}
			require.NoError(t, err)
			require.Equal(t, c.trace, string(m.Trace))
			require.Equal(t, "body", string(m.Body), "the body begins behind them")
			again, err := ReadMessage(m.append(nil)[HeaderSize+1:])
			require.NoError(t, err)
			require.Equal(t, c.trace, string(again.Trace))
			require.Equal(t, string(c.extras), string(again.Extras), "also what is not known")
		})
	}
}

func TestPositionsBelongToOneIncarnation(t *testing.T) {
	var p Position
	p.Advance(1, LaneOrdinary, 5)
	p.Advance(1, LaneLarge, 5)
	p.Advance(1, LaneOrdinary, 3) // an older position that arrives late
	require.True(t, p.Covers(&SystemFrame{After: 5, AfterLarge: 5}))
	p.Advance(2, LaneOrdinary, 1)
	require.False(t, p.Covers(&SystemFrame{After: 2}))
	require.False(t, p.Covers(&SystemFrame{AfterLarge: 1}))
	require.True(t, p.Covers(&SystemFrame{After: 1}))
}
