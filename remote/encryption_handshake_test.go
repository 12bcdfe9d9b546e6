package remote

import (
	"crypto/tls"
	"net"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/remote/internal/proto"
)

// dialedBy makes r dial the test, and returns the connection and its hello.
func dialedBy(t *testing.T, r *endpoint) (*wireEnd, proto.Hello) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { _ = l.Close() })
	r.Probe(l.Addr().String())
	c, err := l.Accept()
	require.NoError(t, err)
	w := newWireEnd(t, c)
	h, err := proto.ReadHello(w.readKind(proto.KindHello))
	require.NoError(t, err)
	return w, h
}

// The test is a dialer with an ordinary TLS client, as docs/reference/wire.md describes it.
func TestAProofCountsOnlyInItsTLSSession(t *testing.T) {
	secret := testSecret(t, canary)
	r := guarded(t, Config{Secrets: []Secret{secret}, Cluster: "test-cluster"})
	hello := guest(r)
	hello.Features |= proto.FeatureEncryption
	begin := func() (w *wireEnd, challenge, binding []byte) {
		w = knockAt(t, r)
		w.write(proto.AppendHello(nil, hello))
		challenge = w.readKind(proto.KindChallenge)
		client := tls.Client(w.c, &tls.Config{InsecureSkipVerify: true})
		require.NoError(t, client.Handshake())
		state := client.ConnectionState()
		require.EqualValues(t, tls.VersionTLS13, state.Version)
		binding, err := state.ExportKeyingMaterial("EXPORTER-troupe-handshake", nil, 32)
		require.NoError(t, err)
		w.c = client
		return w, challenge, binding
	}
	prove := func(w *wireEnd, challenge, binding []byte) {
		w.write(proto.AppendProof(nil, proto.NewSession(secret.material(), proto.NewTranscript(helloBody(hello), challenge, binding)).DialerProof()))
	}
	w, challenge, binding := begin()
	prove(w, challenge, binding)
	w.readKind(proto.KindWelcome)
	for _, other := range [][]byte{binding, nil} { // what a relay that ends TLS would pass on
		w, challenge, _ = begin()
		prove(w, challenge, other)
		w.requireRefused(proto.RefusedSecret)
	}
}

func TestNoPlainTextMayFollowTheLastFrameBeforeTLS(t *testing.T) {
	r := guarded(t, Config{Secrets: []Secret{testSecret(t, canary)}, Cluster: "test-cluster"})
	hello := guest(r)
	hello.Features |= proto.FeatureEncryption
	w := knockAt(t, r)
	w.write(append(proto.AppendHello(nil, hello), 0))
	require.Nil(t, w.read(), "the acceptor closes the connection")

	w, _ = dialedBy(t, r)
	w.write(append(proto.AppendChallenge([]byte(proto.Magic), proto.Challenge{Version: 1, Encrypt: true}), 0))
	require.Nil(t, w.read(), "the dialer closes the connection")
}
