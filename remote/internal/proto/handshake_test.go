package proto

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/testing/bound"
)

func TestHandshakeFramesSurviveARoundTrip(t *testing.T) {
	for _, lane := range []LaneID{LaneControl, LaneOrdinary, LaneProbe, LaneLarge, OrdinaryLane(3)} {
		h := Hello{Version: 4, Oldest: 1, Lane: lane, From: goldenSelf, To: "b:1", LargeMax: 1 << 20}
		b := AppendHello(nil, h)[len(Magic)+HeaderSize+1:]
		got, err := ReadHello(append(b, "a newer version's field"...))
		require.NoError(t, err)
		require.Equal(t, h, got)
		for n := range b {
			_, err := ReadHello(b[:n])
			require.Error(t, err, "truncated")
		}
	}
	w := Welcome{Version: 1, From: goldenPeer}
	got, err := ReadWelcome(AppendWelcome(nil, w)[HeaderSize+1:], Version)
	require.NoError(t, err)
	require.Equal(t, w, got)
	_, err = ReadWelcome(AppendWelcome(nil, Welcome{Version: 3, From: goldenPeer})[HeaderSize+1:], 2)
	require.ErrorContains(t, err, "was not offered")
	r := Refusal{Code: RefusedBusy, UID: 4, Text: "busy"}
	gotR, err := ReadRefusal(AppendRefusal(nil, r)[HeaderSize+1:])
	require.NoError(t, err)
	require.Equal(t, r, gotR)
}

func TestAHandshakeIsRefusedForAWrongVersionAddressClusterOrSelfDial(t *testing.T) {
	good := Hello{Version: 1, Oldest: 1, From: goldenPeer, To: goldenSelf.Addr}
	good.From.Cluster = goldenSelf.Cluster
	self := goldenSelf
	self.Capabilities.Version = Version
	_, ok := CheckHello(self, good)
	require.True(t, ok)
	for title, c := range map[string]struct {
		change func(*Hello)
		code   RefusalCode
		text   string
	}{
		"a future version":    {func(h *Hello) { h.Version, h.Oldest = 9, 8 }, RefusedVersion, "dialer: protocols 8 to 9, acceptor: protocol 1"},
		"for another address": {func(h *Hello) { h.To = "other:1" }, RefusedAddress, "this node is 10.0.0.1:2551, not other:1"},
		"of another cluster":  {func(h *Hello) { h.From.Cluster = "x" }, RefusedCluster, `the other to "x"`},
		"of this very system": {func(h *Hello) { h.From.UID = goldenSelf.UID }, RefusedSelf, "itself"},
	} {
		t.Run("a hello "+title+" => refused, and told why", func(t *testing.T) {
			h := good
			c.change(&h)
			r, ok := CheckHello(self, h)
			require.False(t, ok)
			require.Equal(t, c.code, r.Code)
			require.Contains(t, r.Text, c.text)
		})
	}
	w := Welcome{Version: 1, From: goldenPeer}
	w.From.Cluster = goldenSelf.Cluster
	_, ok = CheckWelcome(goldenSelf, goldenPeer.Addr, w)
	require.True(t, ok)
	for title, c := range map[string]struct {
		addr string
		w    Welcome
		code RefusalCode
	}{
		"as somebody else":   {"alias:1", w, RefusedAddress},
		"of another cluster": {goldenPeer.Addr, Welcome{From: goldenPeer}, RefusedCluster},
		"of this very node":  {"alias:1", Welcome{From: goldenSelf}, RefusedSelf},
	} {
		t.Run("an answer "+title+" => not talked to", func(t *testing.T) {
			no, ok := CheckWelcome(goldenSelf, c.addr, c.w)
			require.False(t, ok)
			require.Equal(t, c.code, no.Code)
		})
	}
}

func FuzzProtocol(f *testing.F) {
	f.Add(AppendHello(nil, Hello{Version: 1, Oldest: 1, From: goldenSelf, To: "b"})[len(Magic)+HeaderSize+1:])
	f.Add(encodeSystem(SystemFrame{Seq: 1, ToPath: "/t"})[HeaderSize+1:])
	f.Fuzz(func(t *testing.T, b []byte) {
		bound.Allocation(t, 3*len(b), func() { // each decoder reads the input once
			_, _ = ReadHello(b)
			_, _ = ReadSystem(b)
		})
		if h, err := ReadHello(b); err == nil {
			again, err := ReadHello(AppendHello(nil, h)[len(Magic)+HeaderSize+1:])
			require.NoError(t, err)
			require.Equal(t, h, again)
		}
		if s, err := ReadSystem(b); err == nil {
			again, err := ReadSystem(encodeSystem(s)[HeaderSize+1:])
			require.NoError(t, err)
			require.Equal(t, s, again)
		}
		if c, err := ReadChallenge(b, Version); err == nil {
			again, err := ReadChallenge(AppendChallenge(nil, c)[HeaderSize+1:], Version)
			require.NoError(t, err)
			require.Equal(t, c, again)
		}
		s := &Session{goldenKeys, Transcript{1}}
		_, ok := s.Open(KindWelcome, b)
		require.False(t, ok, "a random proof is wrong")
	})
}

// FuzzAnswers reads random bytes as each kind of frame that an acceptor may answer with. What can
// be read can be written, and reads the same again.
func FuzzAnswers(f *testing.F) {
	f.Add(AppendWelcome(nil, Welcome{Version: 1, From: goldenPeer, Features: 6, LargeMax: 1 << 20})[HeaderSize+1:])
	f.Add(AppendChallenge(nil, Challenge{Version: 1, Nonce: goldenNonce})[HeaderSize+1:])
	f.Add(AppendRefusal(nil, Refusal{Code: RefusedGone, UID: 1, Text: "no"})[HeaderSize+1:])
	f.Add(AppendNumber(nil, KindAck, 300)[HeaderSize+1:])
	f.Fuzz(func(t *testing.T, b []byte) {
		bound.Allocation(t, 6*len(b), func() { // each decoder reads the input once
			for newest := range uint64(Version + 1) {
				_, _ = ReadWelcome(b, newest)
			}
			_, _ = ReadChallenge(b, Version)
			_, _ = ReadRefusal(b)
			_, _ = ReadNumber(b)
		})
		if w, err := ReadWelcome(b, Version); err == nil {
			again, err := ReadWelcome(AppendWelcome(nil, w)[HeaderSize+1:], Version)
			require.NoError(t, err)
			require.Equal(t, w, again)
		}
		if r, err := ReadRefusal(b); err == nil {
			again, err := ReadRefusal(AppendRefusal(nil, r)[HeaderSize+1:])
			require.NoError(t, err)
			require.Equal(t, r, again)
		}
		if n, err := ReadNumber(b); err == nil {
			again, err := ReadNumber(AppendNumber(nil, KindAck, n)[HeaderSize+1:])
			require.NoError(t, err)
			require.Equal(t, n, again)
		}
	})
}

func TestNodesUseWhatBothEndsOffer(t *testing.T) {
	one := Capabilities{Version: 3, Features: FeatureS2 | FeatureSecret, LargeMax: 1000}
	other := Capabilities{Version: 4, Features: FeatureS2 | 1<<9, LargeMax: 0}
	want := Capabilities{Version: 3, Features: FeatureS2}
	require.Equal(t, want, one.Common(other))
	require.Equal(t, want, other.Common(one))
}
