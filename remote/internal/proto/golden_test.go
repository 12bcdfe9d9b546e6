package proto

import (
	"bytes"
	"encoding/hex"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/wire"
)

var (
	goldenSelf = Identity{System: "shop", Addr: "10.0.0.1:2551", UID: 0x0102030405060708, Cluster: "c", Fingerprint: 9, FrameMax: 1 << 18}
	goldenPeer = Identity{System: "shop", Addr: "10.0.0.2:2551", UID: 0x1112131415161718, FrameMax: 4096}
)

var (
	goldenNonce = [NonceSize]byte{1, 2, 3, 31: 32}
	goldenKeys  = func() *SecretKeys {
		keys, err := DeriveKeys([]byte("0123456789abcdef"))
		if err != nil {
			panic(err)
		}
		return keys
	}()
)

// goldenFrame is a frame as it is written today. It must stay readable forever.
type goldenFrame struct {
	got  []byte
	want string
}

// TestGolden fails if the bytes of any kind of frame change, because other releases speak the same
// protocol. TestNodesOfTheFirstRelease in package remote plays such frames to a node.
func TestGolden(t *testing.T) {
	kinds := map[Kind]bool{}
	for _, table := range []map[string]goldenFrame{goldenGreetings(), goldenNumbers(), goldenStreams(), goldenMessages()} {
		for title, c := range table {
			t.Run(title, func(t *testing.T) { require.Equal(t, c.want, hex.EncodeToString(c.got)) })
			kinds[Kind(bytes.TrimPrefix(c.got, []byte(Magic))[HeaderSize])] = true
		}
	}
	for kind := KindHello; kind <= KindTypes; kind++ {
		free := kind > KindProof && kind < KindPosition
		require.NotEqual(t, free, kinds[kind], "frames of kind %d", kind)
	}
}

func goldenNumbers() map[string]goldenFrame {
	return map[string]goldenFrame{
		"position":        {AppendNumber(nil, KindPosition, 300), "0000000309ac02"},
		"ack":             {AppendNumber(nil, KindAck, 300), "000000030cac02"},
		"nack":            {AppendNumber(nil, KindNack, 300), "000000030dac02"},
		"ping":            {AppendNumber(nil, KindPing, 300), "000000030eac02"},
		"pong":            {AppendNumber(nil, KindPong, 300), "000000030fac02"},
		"credit":          {AppendNumber(nil, KindCredit, 1<<20), "0000000413808040"},
		"table taken":     {AppendNumber(nil, KindTableTaken, 1), "000000021501"},
		"received":        {AppendNumber(nil, KindReceived, 300), "0000000316ac02"},
		"stopped":         {AppendNumber(nil, KindStopped, 300), "0000000317ac02"},
		"types":           {AppendNumber(nil, KindTypes, 300), "0000000319ac02"},
		"goodbye":         {AppendBare(nil, KindGoodbye), "0000000110"},
		"goodbye arrived": {AppendBare(nil, KindGoodbyeAck), "0000000111"},
	}
}

func goldenGreetings() map[string]goldenFrame {
	return map[string]goldenFrame{
		"hello": {AppendHello(nil, Hello{Version: 1, Oldest: 1, Lane: OrdinaryLane(2), From: goldenPeer, To: "b:1", Features: 3, Nonce: goldenNonce, LargeMax: 1 << 20}),
			"5452503100000053010101010473686f700d31302e302e302e323a323535311112131415161718000000000000000000802003623a3103010203000000000000000000000000000000000000000000000000000000002002808040"},
		"welcome": {append([]byte(Magic), AppendWelcome(nil, Welcome{Version: 1, From: goldenPeer, Features: 3, LargeMax: 1 << 20})...),
			"545250310000002c02010473686f700d31302e302e302e323a323535311112131415161718000000000000000000802003808040"},
		"hello of a lifeline": {AppendHello(nil, Hello{Version: 1, Oldest: 1, Lane: LaneProbe, From: goldenPeer, To: "b:1", Features: 1 << 5, Nonce: goldenNonce, Lifeline: goldenSelf.UID}),
			"545250310000005b010101020473686f700d31302e302e302e323a323535311112131415161718000000000000000000802003623a312001020300000000000000000000000000000000000000000000000000000000200000" + "03080102030405060708"},
		"hello after a setup": {AppendHello(nil, Hello{Version: 1, Oldest: 1, Lane: LaneProbe, From: goldenPeer, To: "b:1", Features: 1 << 5, Nonce: goldenNonce, Types: 0x0102030405060708}),
			"545250310000005b010101020473686f700d31302e302e302e323a323535311112131415161718000000000000000000802003623a312001020300000000000000000000000000000000000000000000000000000000200000" + "04080102030405060708"},
		"lifeline": {AppendLifeline(nil, Route{Dialer: "a:9", Acceptor: "b:1"}), "0000000a18" + "03613a39" + "03623a31" + "01"},
		"challenge": {AppendChallenge(nil, Challenge{Version: 1, Nonce: goldenNonce}),
			"0000002204010102030000000000000000000000000000000000000000000000000000000020"},
		"challenge before TLS": {AppendChallenge(nil, Challenge{Version: 1, Nonce: goldenNonce, Encrypt: true}),
			"0000002404010102030000000000000000000000000000000000000000000000000000000020" + "0500"},
		"proof": {AppendProof(nil, (&Session{goldenKeys, NewTranscript([]byte("hello"), []byte("challenge"), []byte("binding"))}).DialerProof()),
			"00000021058a3d9a3bcb3e50c3a07e28bb75b70c6fb09748055d22f2edb39949e539957a27"},
		"welcome with its proof": {Seal(AppendWelcome(nil, Welcome{Version: 1, From: goldenPeer}), &Session{goldenKeys, Transcript{1}}),
			"0000004a02010473686f700d31302e302e302e323a32353531111213141516171800000000000000000080200000a435a2650055f772179d41d0c5b8e375ffc661264a6fda9d841816a635a51c25"},
		"refusal": {append([]byte(Magic), AppendRefusal(nil, Refusal{Code: RefusedGone, UID: 1, Text: "no"})...), "545250310000000d0304000000000000000" + "1026e6f"},
	}
}

// goldenStreams has the frames that travel on one kind of stream only.
func goldenStreams() map[string]goldenFrame {
	message := EndFrame(append(AppendMessage(nil, goldenSelf, BareForm, actor.Location{Path: "/a"}, actor.Location{}, 0, "m"), 0, 0), 0)
	return map[string]goldenFrame{
		"system message": {encodeSystem(SystemFrame{Seq: 1, Kind: wire.SystemTerminated, After: 2, ToUID: 3, ToPath: "/t", ToID: 4, FromPath: "/f", FromID: 5, Lane: 6, AfterLarge: 7}),
			"000000170b0103020000000000000003022f740400022f66050607"},
		"part": {AppendPart(nil, message[HeaderSize:], 0, len(message)-HeaderSize), "0000000d1203" + "0a0a" + "00022f6100016d0000"},
	}
}

func goldenMessages() map[string]goldenFrame {
	to := actor.Location{System: "shop", Addr: goldenPeer.Addr, UID: goldenPeer.UID, Path: "/user/a", ID: 300}
	here := actor.Location{System: "shop", Addr: goldenSelf.Addr, UID: goldenSelf.UID, Path: "/user/b", ID: 2}
	keys := [TableKinds][]string{{targetKey(to)}, {senderKey(here)}, {"m"}}
	message := func(f *Form, to, from actor.Location) []byte {
		return EndFrame(append(AppendMessage(nil, goldenSelf, f, to, from, 0, "m"), 0xaa, 0xbb), 0)
	}
	return map[string]goldenFrame{
		"to one incarnation": {message(BareForm, to, here), "000000210a0511121314151617" + "18072f757365722f61ac02072f757365722f6202016daabb"},
		"to any, from any":   {message(BareForm, actor.Location{Path: "/p"}, actor.Location{Addr: goldenSelf.Addr, Path: "/user/b"}), "000000130a08022f7000072f757365722f6200016daabb"},
		"from a third node":  {message(BareForm, actor.Location{Path: "/p"}, actor.Location{System: "shop", Addr: "x:1", UID: 3, Path: "/user/c", ID: 4}), "000000240a0c022f70000473686f7003783a310000000000000003072f757365722f6304016daabb"},
		"from nobody":        {message(BareForm, actor.Location{Path: "/p"}, actor.Location{}), "0000000a0a00022f7000016daabb"},
		"by index":           {message(&Form{Table: NewNameTable(1, keys)}, to, here), "000000070a32000000aabb"},
		"table": {AppendTable(nil, 1, keys), "0000001714010013011112131415161718072f757365722f61ac02" + "0000000e1401010a04072f757365722f6202" +
			"00000005140102016d" + "00000006140103010101"},
		"with a timeout": {EndFrame(append(AppendExtras(AppendMessage(nil, goldenSelf, BareForm, actor.Location{Path: "/p"}, actor.Location{}, 0, "m"), "", 5*time.Second), 0xaa, 0xbb), 0), "000000110a80022f7000016d" + "060204c096b102" + "aabb"},
		"with a trace":   {EndFrame(append(AppendExtras(AppendMessage(nil, goldenSelf, BareForm, actor.Location{Path: "/p"}, actor.Location{}, 0, "m"), "00-ab", 0), 0xaa, 0xbb), 0), "000000120a80022f7000016d" + "07010530302d6162" + "aabb"},
	}
}

// encodeSystem returns the complete frame of a system message.
func encodeSystem(s SystemFrame) []byte { return s.Body().AppendFrame(nil, s.Seq) }
