package remote

import (
	"bytes"
	"context"
	"encoding/binary"
	"sync"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/testing/bound"
	"github.com/troupe-go/troupe/remote/internal/proto"
	"github.com/troupe-go/troupe/remote/transport"
)

// fakeConn is a connection whose other end is the test.
type fakeConn struct {
	mu     sync.Mutex
	h      transport.Handler
	closed bool
	said   []byte
}

func (c *fakeConn) Start(h transport.Handler) { c.h = h }
func (c *fakeConn) Peer() string              { return "192.0.2.1:9" }
func (c *fakeConn) Flush()                    {}

func (c *fakeConn) Close() {
	c.mu.Lock()
	c.closed = true
	c.mu.Unlock()
}

func (c *fakeConn) isClosed() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.closed
}

// listen collects what the node sends.
func (c *fakeConn) listen() {
	for range 100 {
		b := c.h.Outgoing()
		if len(b) == 0 {
			return
		}
		c.said = append(c.said, bytes.Join(b, nil)...)
	}
}

// noWire is a transport on which nobody can be reached.
type noWire struct{}

func (noWire) Listen(addr string, _ func(transport.Conn)) (transport.Listener, error) {
	return noListener(addr), nil
}
func (noWire) Dial(string, func(transport.Conn, error)) func() { return func() {} }

type noListener string

func (l noListener) Addr() string { return string(l) }
func (l noListener) Close()       {}

// step encodes one step of a sequence, as a peer without the secret may send it.
func step(r *endpoint, op, arg byte, said []byte) []byte {
	h := guest(r)
	switch op % 12 {
	case 0:
		return proto.AppendHello(nil, h)
	case 1:
		h.Version, h.Oldest = uint64(arg), uint64(arg>>4)
		return proto.AppendHello(nil, h)
	case 2:
		h.Features = proto.Features(arg)
		return proto.AppendHello(nil, h)
	case 3:
		h.From.UID, h.To = uint64(arg), h.To[:int(arg)%len(h.To)]
		return proto.AppendHello(nil, h)
	case 4:
		return proto.AppendProof(nil, make([]byte, 32))
	case 5: // echo the node's own output back to it
		return said[int(arg)%(len(said)+1):]
	case 6:
		return proto.AppendChallenge(nil, proto.Challenge{Version: uint64(arg)})
	case 7:
		return proto.AppendWelcome(nil, proto.Welcome{Version: uint64(arg), From: h.From})
	case 8:
		return proto.AppendMessage(nil, h.From, proto.BareForm, actor.Location{Path: "/user/x"}, actor.Location{}, 0, "m")
	case 9:
		return proto.SystemFrame{ToPath: "/user/x"}.Body().AppendFrame(nil, uint64(arg))
	case 10:
		return []byte(proto.Magic)
	}
	return proto.EndFrame(append(proto.BeginFrame(nil, proto.Kind(arg)), arg, arg, arg), 0)
}

// FuzzHandshake sends sequences of right and wrong frames, cut into pieces anywhere, to a node that
// demands a secret. It lets nobody in, and ignores a peer after its first frame out of place.
func FuzzHandshake(f *testing.F) {
	f.Add([]byte{0, 0, 4, 0}, uint8(1))
	f.Add([]byte{0, 0, 5, 0, 5, 8}, uint8(7))
	f.Add([]byte{2, 0, 8, 0, 9, 1}, uint8(200))
	f.Add([]byte{10, 0, 10, 0, 0, 0, 6, 1, 7, 1, 11, 16}, uint8(3))
	f.Add([]byte{2, byte(proto.FeatureSecret | proto.FeatureEncryption), 4, 0}, uint8(200))
	quiet := zerolog.Nop()
	sys, err := actor.NewSystem("test", actor.Config{Logger: &quiet, Registry: codec.NewRegistry()})
	require.NoError(f, err)
	s, err := NewSecret([]byte("nobody who plays here knows it"))
	require.NoError(f, err)
	r, err := startEndpoint(sys, Config{Listen: "127.0.0.1:1", Transport: noWire{}, Secrets: []Secret{s}, Cluster: "test-cluster", AcceptRate: -1})
	require.NoError(f, err)
	f.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		defer cancel()
		require.NoError(f, sys.Stop(ctx))
	})
	f.Fuzz(func(t *testing.T, steps []byte, piece uint8) {
		said := 0
		play := func() *fakeConn {
			c := &fakeConn{}
			r.accept(c)
			for rest := steps; len(rest) >= 2 && !c.isClosed(); rest = rest[2:] {
				b := step(r, rest[0], rest[1], c.said)
				said += len(b)
				for size := int(piece) + 1; len(b) > 0; b = b[min(size, len(b)):] {
					c.h.Data(b[:min(size, len(b))])
				}
				c.listen()
			}
			return c
		}
		c := play()
		defer c.h.Closed(nil)
		again := c
		bound.Allocation(t, 4*said, func() { again = play() }) // play builds the frames, and keeps the answers
		defer again.h.Closed(nil)
		for _, i := range r.acceptor.conns {
			require.False(t, i.open.Load(), "somebody was let in")
		}
		require.Zero(t, r.PeerUID("127.0.0.1:9"))
		require.NotContains(t, kinds(t, c.said), proto.KindWelcome)
	})
}

// kinds returns the kind of each frame in said, up to a challenge that switches to TLS.
func kinds(t *testing.T, said []byte) (all []proto.Kind) {
	if len(said) == 0 {
		return nil
	}
	require.Equal(t, proto.Magic, string(said[:len(proto.Magic)]))
	for b := said[len(proto.Magic):]; len(b) > 0; {
		n := binary.BigEndian.Uint32(b)
		all = append(all, proto.Kind(b[proto.HeaderSize]))
		c, err := proto.ReadChallenge(b[proto.HeaderSize+1:proto.HeaderSize+n], proto.Version)
		if all[len(all)-1] == proto.KindChallenge && err == nil && c.Encrypt {
			break
		}
		b = b[proto.HeaderSize+n:]
	}
	return all
}
