package remote_test

import (
	"bytes"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/remote"
	"github.com/troupe-go/troupe/remote/internal/proto"
	"github.com/troupe-go/troupe/remote/transport"
	"github.com/troupe-go/troupe/testkit/memnet"
)

// tap records what the nodes write to their transports. It is also an example of a custom transport,
// whose connections have none of the optional interfaces.
type tap struct {
	// change, if set, replaces the first frame that a node writes on each connection.
	change func(kind proto.Kind, body []byte) []byte

	mu   sync.Mutex
	seen []byte
}

func (t *tap) hasSeen(text []byte) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return bytes.Contains(t.seen, text)
}

type tappedTransport struct {
	transport.Transport
	tap *tap
}

func (t tappedTransport) Listen(addr string, accept func(transport.Conn)) (transport.Listener, error) {
	return t.Transport.Listen(addr, func(c transport.Conn) { accept(tappedConn{c, t.tap}) })
}

func (t tappedTransport) Dial(addr string, done func(transport.Conn, error)) func() {
	return t.Transport.Dial(addr, func(c transport.Conn, err error) { done(tappedConn{c, t.tap}, err) })
}

type tappedConn struct {
	transport.Conn
	tap *tap
}

func (c tappedConn) Start(h transport.Handler) { c.Conn.Start(tappedHandler{h, c.tap}) }

type tappedHandler struct {
	transport.Handler
	tap *tap
}

func (h tappedHandler) Outgoing() [][]byte {
	b := bytes.Join(h.Handler.Outgoing(), nil)
	if frame, first := bytes.CutPrefix(b, []byte(proto.Magic)); first && h.tap.change != nil {
		if changed := h.tap.change(proto.Kind(frame[proto.HeaderSize]), frame[proto.HeaderSize+1:]); changed != nil {
			b = changed
		}
	}
	if len(b) == 0 {
		return nil
	}
	h.tap.mu.Lock()
	defer h.tap.mu.Unlock()
	h.tap.seen = append(h.tap.seen, b...)
	return [][]byte{b}
}

// start starts a node at addr, whose traffic t sees.
func (t *tap) start(test *testing.T, net *memnet.Network, addr string, cfg remote.Config) *node {
	cfg.Listen, cfg.Transport, cfg.CompressFrom, cfg.Connections = addr, tappedTransport{net.Node(addr), t}, -1, 3
	return start(test, cfg)
}

var card = []byte("card 4242 4242 4242 4242")

// sendCards sends the card to several actors, in small and large messages, and so on all lanes.
func sendCards(from, to *node, prefix string) {
	for i, count := range []int{1, 1, 1, 1, 1, 1, 50_000} {
		name := fmt.Sprint(prefix, i)
		there, msg := to.inbox(name), blob{B: bytes.Repeat(card, count)}
		from.sys.RefAt(to.rem.Addr(), "/user/"+name).Tell(msg)
		there.expect(msg)
	}
}

func TestASecretEncryptsUnlessBothNodesHaveChosenPlaintext(t *testing.T) {
	secrets := []remote.Secret{sharedSecret(t, "a")}
	for _, chosen := range [][2]bool{{false, false}, {true, false}, {true, true}} {
		t.Run(fmt.Sprint(chosen), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				net, wire := memnet.New(), &tap{}
				a := wire.start(t, net, "10.0.0.1:1", remote.Config{Secrets: secrets, Plaintext: chosen[0]})
				b := wire.start(t, net, "10.0.0.2:1", remote.Config{Secrets: secrets, Plaintext: chosen[1]})
				sendCards(a, b, "there")
				sendCards(b, a, "back")
				require.Equal(t, chosen[0] && chosen[1], wire.hasSeen(card))
				require.Equal(t, chosen[0], a.rem.Stats().Plaintext)
				require.Zero(t, a.rem.Stats().BadInput+b.rem.Stats().BadInput)
			})
		})
	}
}

func TestNodesWithoutASecretEncryptNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		net, wire := memnet.New(), &tap{}
		sendCards(wire.start(t, net, "a:1", remote.Config{}), wire.start(t, net, "b:1", remote.Config{}), "there")
		require.True(t, wire.hasSeen(card))
	})
}

func TestASecretEncryptsDuringItsRotationAndForClients(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		net, wire := memnet.New(), &tap{}
		old, next, forClients := sharedSecret(t, "old"), sharedSecret(t, "new"), sharedSecret(t, "clients")
		access := remote.Access{ClientSecrets: []remote.Secret{forClients}, Exported: []string{"/user/*"}}
		a := wire.start(t, net, "a:1", remote.Config{Secrets: []remote.Secret{old, next}, Access: access})
		b := wire.start(t, net, "b:1", remote.Config{Secrets: []remote.Secret{old, next}})
		sendCards(b, a, "before")
		require.NoError(t, b.rem.SetSecrets(next, old))
		b.rem.RotateConnections(time.Second)
		time.Sleep(2 * time.Second)
		sendCards(b, a, "after")
		client := wire.start(t, net, "c:1", remote.Config{Secrets: []remote.Secret{forClients}})
		sendCards(client, a, "client")
		sendCards(a, client, "reply")
		require.False(t, wire.hasSeen(card))
	})
}

func TestNobodyOnTheWayCanTurnEncryptionOff(t *testing.T) {
	secrets := []remote.Secret{sharedSecret(t, "a")}
	features := func(change func(proto.Features) proto.Features) func(proto.Kind, []byte) []byte {
		return func(kind proto.Kind, body []byte) []byte {
			if kind != proto.KindHello {
				return nil
			}
			h, _ := proto.ReadHello(body)
			h.Features = change(h.Features)
			return proto.AppendHello(nil, h)
		}
	}
	for title, change := range map[string]func(proto.Kind, []byte) []byte{
		"the dialer seems unable to encrypt":  features(func(f proto.Features) proto.Features { return f &^ proto.FeatureEncryption }),
		"the dialer seems to want plain text": features(func(f proto.Features) proto.Features { return f | proto.FeaturePlaintext }),
		"the acceptor seems to decline": func(kind proto.Kind, body []byte) []byte {
			if kind != proto.KindChallenge {
				return nil
			}
			c, _ := proto.ReadChallenge(body, proto.Version)
			c.Encrypt = false
			return proto.AppendChallenge([]byte(proto.Magic), c)
		},
	} {
		t.Run(title, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				net, wire := memnet.New(), &tap{change: change}
				a := wire.start(t, net, "a:1", remote.Config{Secrets: secrets, DeliverBy: time.Second})
				b := wire.start(t, net, "b:1", remote.Config{Secrets: secrets, Plaintext: true})
				letters := subscribe[actor.DeadLetter](a, "letters")
				a.sys.RefAt(b.rem.Addr(), "/user/there").Tell(blob{B: card})
				require.Equal(t, blob{B: card}, letters.next().(actor.DeadLetter).Message)
				require.False(t, wire.hasSeen(card))
				require.NotZero(t, b.rem.Stats().Refused)
			})
		})
	}
}

func TestConfiguredTLSAppliesDespitePlaintext(t *testing.T) {
	secrets := []remote.Secret{sharedSecret(t, "a")}
	cfg := withTLS(newAuthority().node())
	cfg.Secrets, cfg.Plaintext = secrets, true
	secure := start(t, cfg)
	sendCards(start(t, cfg), secure, "there")
	without := start(t, remote.Config{Secrets: secrets, Plaintext: true, DeliverBy: 200 * time.Millisecond})
	letters := subscribe[actor.DeadLetter](without, "letters")
	without.sys.RefAt(secure.rem.Addr(), "/user/there0").Tell(ping{1})
	require.Equal(t, ping{1}, letters.next().(actor.DeadLetter).Message)
}
