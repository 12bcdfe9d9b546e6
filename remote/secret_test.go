package remote

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/wire"
	"github.com/troupe-go/troupe/remote/internal/proto"
)

const canary = "a secret that must not be seen anywhere"

func testSecret(t testing.TB, text string) Secret {
	s, err := NewSecret([]byte(text))
	require.NoError(t, err)
	return s
}

func TestSecretNeverPrints(t *testing.T) {
	s := testSecret(t, canary)
	cfg := Config{Secrets: []Secret{s}}
	holder := struct{ hidden Config }{cfg}
	var texts []string
	for _, verb := range []string{"%v", "%+v", "%#v", "%s", "%q", "%x", "%d"} {
		texts = append(texts, fmt.Sprintf(verb, s), fmt.Sprintf(verb, &s), fmt.Sprintf(verb, cfg.Secrets), fmt.Sprintf(verb, holder))
	}
	j, err := json.Marshal(map[string]any{"cfg": cfg.Secrets, "one": s})
	require.NoError(t, err)
	texts = append(texts, string(j), s.String())
	for _, text := range texts {
		require.NotContains(t, text, "secret that must")
		for _, key := range [][]byte{[]byte(canary), s.material().Dialer, s.material().Acceptor} {
			require.NotContains(t, text, fmt.Sprintf("%x", key[:8]))
			require.NotContains(t, text, strings.Trim(fmt.Sprint(key[:8]), "[]"))
		}
	}
}

func TestSecretMustBeStrong(t *testing.T) {
	for title, c := range map[string]struct{ text, want string }{
		"fifteen bytes":           {"0123456789abcde", "at least 16"},
		"nothing":                 {"", "at least 16"},
		"few letters again":       {"abcdabcdabcdabcdabcd", "easily guessed"},
		"sixteen different bytes": {"0123456789abcdef", ""},
	} {
		t.Run(title, func(t *testing.T) {
			_, err := NewSecret([]byte(c.text))
			if c.want == "" {
				require.NoError(t, err)
				return
			}
			require.ErrorContains(t, err, c.want)
		})
	}
	path := filepath.Join(t.TempDir(), "secret")
	require.NoError(t, os.WriteFile(path, []byte(canary+"\n"), 0o600))
	s, err := ReadSecret(path)
	require.NoError(t, err)
	require.Equal(t, testSecret(t, canary).material(), s.material(), "the end of the line does not count")
	_, err = ReadSecret(path + "x")
	require.ErrorContains(t, err, "read secret")
	require.ErrorContains(t, Config{Secrets: []Secret{{}}}.Validate(), "zero value")
	require.ErrorContains(t, Config{Secrets: []Secret{s, s, s}}.Validate(), "at most 2")
}

// Random bytes can happen to begin with a byte order mark. Other nodes derive their keys from all of
// those bytes.
func TestABinarySecretFileKeepsItsBytes(t *testing.T) {
	const random = "\x80\x00k\xff9\r\n\xc3(T2\xfem\x00Q7\xed\xa0\x80z"
	for _, mark := range []string{"", "\xff\xfe", "\xfe\xff", "\xef\xbb\xbf"} {
		path := filepath.Join(t.TempDir(), "secret")
		require.NoError(t, os.WriteFile(path, []byte(mark+random+"\r\n"), 0o600))
		s, err := ReadSecret(path)
		require.NoError(t, err)
		want, err := proto.DeriveKeys([]byte(mark + random))
		require.NoError(t, err)
		require.Equal(t, want, s.material(), "%q", mark)
	}
}

// guarded starts a node that requires its peers to prove a secret.
func guarded(t *testing.T, cfg Config) *endpoint {
	quiet := zerolog.Nop()
	sys, err := actor.NewSystem("test", actor.Config{Logger: &quiet, Registry: codec.NewRegistry()})
	require.NoError(t, err)
	if cfg.HandshakeTimeout == 0 {
		cfg.HandshakeTimeout = 2 * time.Second
	}
	r, err := startEndpoint(sys, cfg)
	require.NoError(t, err)
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		defer cancel()
		require.NoError(t, sys.Stop(ctx))
	})
	return r
}

// wireEnd is one end of a connection, on which the test writes and reads raw frames.
type wireEnd struct {
	t    *testing.T
	c    net.Conn
	cut  proto.Splitter
	got  [][]byte
	over bool
}

func newWireEnd(t *testing.T, c net.Conn) *wireEnd {
	require.NoError(t, c.SetDeadline(time.Now().Add(10*time.Second)))
	t.Cleanup(func() { _ = c.Close() })
	return &wireEnd{t: t, c: c, cut: proto.Splitter{Max: proto.SmallFrameMax}}
}

func knockAt(t *testing.T, r *endpoint) *wireEnd {
	c, err := net.Dial("tcp", r.Addr())
	require.NoError(t, err)
	return newWireEnd(t, c)
}

func (w *wireEnd) write(b []byte) { _, _ = w.c.Write(b) } // the test reads the answer

// read returns the next frame, or nil if the connection is closed.
func (w *wireEnd) read() []byte {
	b := make([]byte, 4096)
	for len(w.got) == 0 && !w.over {
		n, err := w.c.Read(b)
		w.over = err != nil
		if w.over {
			require.NotContains(w.t, err.Error(), "timeout", "the other end closes the connection")
		}
		require.NoError(w.t, w.cut.Feed(b[:n], func(f []byte) error {
			w.got = append(w.got, append([]byte(nil), f...))
			return nil
		}))
	}
	if len(w.got) == 0 {
		return nil
	}
	f := w.got[0]
	w.got = w.got[1:]
	return f
}

func (w *wireEnd) readKind(kind proto.Kind) []byte {
	w.t.Helper()
	f := w.read()
	require.NotNil(w.t, f, "the connection ended")
	require.Equal(w.t, kind, proto.Kind(f[0]))
	return f[1:]
}

// requireRefused requires that the node sends a refusal with code and then closes the connection. If
// code is 0, the node must close it without a refusal.
func (w *wireEnd) requireRefused(code proto.RefusalCode) {
	w.t.Helper()
	if code != 0 {
		r, err := proto.ReadRefusal(w.readKind(proto.KindRefusal))
		require.NoError(w.t, err)
		require.Equal(w.t, code, r.Code, r.Text)
		require.Zero(w.t, r.UID, "a stranger learns nothing")
		require.NotContains(w.t, r.Text, "test-cluster")
	}
	require.Nil(w.t, w.read(), "nothing follows")
}

func guest(to *endpoint) proto.Hello {
	return proto.Hello{Version: 1, Oldest: 1, Lane: proto.LaneOrdinary, To: to.Addr(), Features: proto.FeatureSecret, Nonce: [proto.NonceSize]byte{1, 2, 3},
		From: proto.Identity{System: "test", Addr: "127.0.0.1:1", UID: 77, Cluster: "test-cluster", FrameMax: 4096}}
}

func helloBody(h proto.Hello) []byte {
	return proto.AppendHello(nil, h)[len(proto.Magic)+proto.HeaderSize+1:]
}

// The test tries to get in without the secret: by replay, reflection, downgrade and wrong identities.
func TestTheHandshakeRefusesPeersWithoutTheSecret(t *testing.T) {
	good, bad := testSecret(t, canary), testSecret(t, "something else that is long enough")
	r := guarded(t, Config{Secrets: []Secret{good}, Cluster: "test-cluster"})
	var recorded []byte
	type exchange struct {
		w     *wireEnd
		hello proto.Hello
		said  proto.Transcript
	}
	for _, c := range []struct {
		title  string
		change func(*proto.Hello) // modifies the hello before it is sent
		answer func(e exchange) []byte
		code   proto.RefusalCode
	}{
		{title: "the right proof", answer: func(e exchange) []byte {
			recorded = proto.AppendProof(nil, proto.NewSession(good.material(), e.said).DialerProof())
			return recorded
		}},
		{title: "that proof again", answer: func(exchange) []byte { return recorded }, code: proto.RefusedSecret},
		{title: "a proof by another secret", answer: func(e exchange) []byte {
			return proto.AppendProof(nil, proto.NewSession(bad.material(), e.said).DialerProof())
		}, code: proto.RefusedSecret},
		{title: "the proof of the other role", answer: func(e exchange) []byte {
			return proto.AppendProof(nil, proto.NewSession(&proto.SecretKeys{Dialer: good.material().Acceptor, Acceptor: good.material().Dialer}, e.said).DialerProof())
		}, code: proto.RefusedSecret},
		{title: "what an acceptor would say", answer: func(e exchange) []byte {
			return proto.AppendProof(nil, proto.NewSession(good.material(), e.said).AcceptorProof(proto.KindProof, nil))
		}, code: proto.RefusedSecret},
		{title: "a proof cut short", answer: func(e exchange) []byte {
			return proto.AppendProof(nil, proto.NewSession(good.material(), e.said).DialerProof()[:proto.ProofSize-1])
		}, code: proto.RefusedSecret},
		{title: "a proof and more", answer: func(e exchange) []byte {
			return proto.AppendProof(nil, append(proto.NewSession(good.material(), e.said).DialerProof(), 0))
		}, code: proto.RefusedSecret},
		{title: "an empty proof", answer: func(exchange) []byte { return proto.AppendProof(nil, nil) }, code: proto.RefusedSecret},
		{title: "a message instead of a proof", answer: func(exchange) []byte {
			return proto.EndFrame(proto.AppendMessage(nil, proto.Identity{}, proto.BareForm, actor.Location{Path: "/user/x"}, actor.Location{}, 0, "m"), 0)
		}},
		{title: "a system message instead of a proof", answer: func(exchange) []byte {
			return proto.SystemFrame{Kind: wire.SystemTerminated, ToPath: "/user/x"}.Body().AppendFrame(nil, 1)
		}},
		{title: "another hello instead of a proof", answer: func(e exchange) []byte { return proto.AppendHello(nil, e.hello)[len(proto.Magic):] }},
		{title: "a goodbye instead of a proof", answer: func(exchange) []byte { return proto.AppendBare(nil, proto.KindGoodbye) }},
		{title: "a hello that offers no proof", change: func(h *proto.Hello) { h.Features = 0 }, code: proto.RefusedSecret},
		{title: "a hello of another cluster", change: func(h *proto.Hello) { h.From.Cluster = "x" }, code: proto.RefusedCluster},
		{title: "a hello for another address", change: func(h *proto.Hello) { h.To = "x:1" }, code: proto.RefusedAddress},
		{title: "its own hello back", change: func(h *proto.Hello) { h.From.UID = r.self.UID }, code: proto.RefusedSelf},
	} {
		t.Run(c.title, func(t *testing.T) {
			h := guest(r)
			if c.change != nil {
				c.change(&h)
			}
			w := knockAt(t, r)
			w.write(proto.AppendHello(nil, h))
			if c.answer == nil {
				w.requireRefused(c.code)
				return
			}
			said := proto.NewTranscript(helloBody(h), w.readKind(proto.KindChallenge), nil)
			w.write(c.answer(exchange{w, h, said}))
			if c.title == "the right proof" {
				body, ok := proto.NewSession(good.material(), said).Open(proto.KindWelcome, w.readKind(proto.KindWelcome))
				require.True(t, ok, "the answer is proved")
				answer, err := proto.ReadWelcome(body, proto.Version)
				require.NoError(t, err)
				require.Equal(t, r.self.UID, answer.From.UID)
				return
			}
			w.requireRefused(c.code)
		})
	}
}

// The test puts an attacker between two nodes that know the secret.
func TestAHandshakeThatIsChangedInTransitIsRefused(t *testing.T) {
	good := testSecret(t, canary)
	r := guarded(t, Config{Secrets: []Secret{good}, Cluster: "test-cluster"})
	for title, change := range map[string]func(*proto.Hello){
		"another name":     func(h *proto.Hello) { h.From.Addr = "127.0.0.1:2" },
		"another uid":      func(h *proto.Hello) { h.From.UID = 78 },
		"another stream":   func(h *proto.Hello) { h.Lane = proto.LaneControl },
		"a higher version": func(h *proto.Hello) { h.Version = 9 },
		"another oldest":   func(h *proto.Hello) { h.Oldest = 0 },
		"more features":    func(h *proto.Hello) { h.Features |= 1 << 9 },
		"another nonce":    func(h *proto.Hello) { h.Nonce[31] ^= 1 },
		"another limit":    func(h *proto.Hello) { h.From.FrameMax++ },
	} {
		t.Run(title+" => refused", func(t *testing.T) {
			said := guest(r) // the hello that the dialer sent, and that its proof covers
			changed := said
			change(&changed)
			w := knockAt(t, r)
			w.write(proto.AppendHello(nil, changed))
			challenge := w.readKind(proto.KindChallenge)
			w.write(proto.AppendProof(nil, (proto.NewSession(good.material(), proto.NewTranscript(helloBody(said), challenge, nil))).DialerProof()))
			w.requireRefused(proto.RefusedSecret)
		})
	}
	t.Run("another connection below => refused", func(t *testing.T) {
		w := knockAt(t, r)
		w.write(proto.AppendHello(nil, guest(r)))
		w.write(proto.AppendProof(nil, (proto.NewSession(good.material(), proto.NewTranscript(helloBody(guest(r)), w.readKind(proto.KindChallenge), []byte("exporter")))).DialerProof()))
		w.requireRefused(proto.RefusedSecret)
	})
}

// The test answers a dialing node without knowing its secret.
func TestADialerRefusesAnAcceptorWithoutTheSecret(t *testing.T) {
	good := testSecret(t, canary)
	for title, play := range map[string]func(w *wireEnd, h proto.Hello){
		"a welcome without a challenge": func(w *wireEnd, h proto.Hello) { w.welcome(h, nil) },
		"a challenge, then an unproven welcome": func(w *wireEnd, h proto.Hello) {
			w.challenge()
			w.readKind(proto.KindProof)
			w.welcome(h, nil)
		},
		"the dialer's own proof back": func(w *wireEnd, h proto.Hello) {
			w.challenge()
			w.welcome(h, w.readKind(proto.KindProof))
		},
		"a proof by another secret": func(w *wireEnd, h proto.Hello) {
			said := proto.NewTranscript(helloBody(h), w.challenge(), nil)
			w.readKind(proto.KindProof)
			b := proto.AppendWelcome(nil, proto.Welcome{Version: 1, From: proto.Identity{System: "test", Addr: h.To, UID: 5, FrameMax: 4096}})
			b = proto.Seal(b, proto.NewSession(testSecret(w.t, "something else that is long enough").material(), said))
			w.write(b)
		},
		"a second challenge": func(w *wireEnd, _ proto.Hello) {
			w.challenge()
			w.readKind(proto.KindProof)
			w.write(proto.AppendChallenge(nil, proto.Challenge{Version: 2}))
		},
		"a verdict without proof": func(w *wireEnd, _ proto.Hello) {
			w.write(append([]byte(proto.Magic), proto.AppendRefusal(nil, proto.Refusal{Code: proto.RefusedGone, UID: 5})...))
		},
		"a verdict after a challenge without proof": func(w *wireEnd, _ proto.Hello) {
			w.challenge()
			w.readKind(proto.KindProof)
			w.write(proto.AppendRefusal(nil, proto.Refusal{Code: proto.RefusedGone, UID: 5}))
		},
		"a challenge of a version not offered": func(w *wireEnd, _ proto.Hello) {
			w.write(append([]byte(proto.Magic), proto.AppendChallenge(nil, proto.Challenge{Version: proto.Version + 1})...))
		},
	} {
		t.Run(title+" => the node sends nothing more", func(t *testing.T) {
			l, err := net.Listen("tcp", "127.0.0.1:0")
			require.NoError(t, err)
			defer func() { _ = l.Close() }()
			r := guarded(t, Config{Secrets: []Secret{good}})
			r.sys.RefAt(l.Addr().String(), "/user/x").TellFrom(nil, actor.PID{}) //nolint:errcheck // it only makes the node dial
			r.linkTo(actor.Location{Addr: l.Addr().String(), Path: "/user/x"}).SendSystem(wire.SystemWatch, r.sys.RefAt(r.Addr(), "/user/y"))
			c, err := l.Accept()
			require.NoError(t, err)
			w := newWireEnd(t, c)
			h, err := proto.ReadHello(w.readKind(proto.KindHello))
			require.NoError(t, err)
			play(w, h)
			require.Nil(t, w.read(), "it closes the connection and says nothing")
			require.Zero(t, r.PeerUID(l.Addr().String()))
		})
	}
}

func (w *wireEnd) challenge() []byte {
	b := proto.AppendChallenge(nil, proto.Challenge{Version: 1, Nonce: [proto.NonceSize]byte{9}})
	w.write(append([]byte(proto.Magic), b...))
	return b[proto.HeaderSize+1:]
}

func (w *wireEnd) welcome(h proto.Hello, proof []byte) {
	b := proto.AppendWelcome(nil, proto.Welcome{Version: 1, From: proto.Identity{System: "test", Addr: h.To, UID: 5, FrameMax: 4096}})
	if proof == nil {
		b = append([]byte(proto.Magic), b...)
	} else {
		b = proto.EndFrame(append(b, proof...), 0)
	}
	w.write(b)
}

func TestBindingBeyondLoopbackNeedsTLSOrASecret(t *testing.T) {
	s := []Secret{testSecret(t, canary)}
	for title, c := range map[string]struct {
		cfg    Config
		bound  string
		secure bool
		want   string
	}{
		"loopback":                                {Config{}, "127.0.0.1:1", false, ""},
		"loopback of IPv6":                        {Config{}, "[::1]:1", false, ""},
		"all interfaces":                          {Config{}, "[::]:1", false, "neither TLS nor a secret"},
		"one interface":                           {Config{}, "10.0.0.1:1", false, "neither TLS nor a secret"},
		"one interface, plaintext alone":          {Config{Plaintext: true}, "10.0.0.1:1", false, "neither TLS nor a secret"},
		"one interface with a secret":             {Config{Secrets: s}, "10.0.0.1:1", false, ""},
		"one interface, a secret, plaintext":      {Config{Secrets: s, Plaintext: true}, "10.0.0.1:1", false, ""},
		"one interface with TLS":                  {Config{}, "10.0.0.1:1", true, ""},
		"a name, of a network in memory":          {Config{}, "a:1", false, ""},
		"an IPv4 address written as one of IPv6":  {Config{}, "[::ffff:10.0.0.1]:1", false, "neither TLS nor a secret"},
		"loopback written as an address of IPv6 ": {Config{}, "[::ffff:127.0.0.1]:1", false, ""},
	} {
		t.Run(title, func(t *testing.T) {
			err := c.cfg.checkExposed(c.bound, c.secure)
			if c.want == "" {
				require.NoError(t, err)
				return
			}
			require.ErrorContains(t, err, c.want)
		})
	}
	quiet := zerolog.Nop()
	sys, err := actor.NewSystem("test", actor.Config{Logger: &quiet, Registry: codec.NewRegistry()})
	require.NoError(t, err)
	_, err = Start(sys, Config{Listen: "0.0.0.0:0", Advertise: "127.0.0.1:1"})
	require.ErrorContains(t, err, "neither TLS nor a secret")
	require.NoError(t, sys.Stop(context.Background()))
}
