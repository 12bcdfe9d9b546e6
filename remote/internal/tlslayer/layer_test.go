package tlslayer

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"syscall"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/remote/transport"
)

// end is both the connection below a layer and the handler above it. The test moves the bytes.
type end struct {
	transport.Conn
	layer     *Layer
	toWrite   []byte
	received  []byte
	closed    bool
	closedFor error
}

func (e *end) Flush()           {}
func (e *end) Close()           { e.closed = true }
func (e *end) Data(b []byte)    { e.received = append(e.received, b...) }
func (e *end) Closed(err error) { e.closedFor = err }

func (e *end) Outgoing() (pieces [][]byte) {
	if len(e.toWrite) > 0 {
		pieces, e.toWrite = [][]byte{e.toWrite}, nil
	}
	return pieces
}

func newEnd(t testing.TB) *end {
	cfg, err := NewConfig()
	require.NoError(t, err)
	e := &end{}
	e.layer = New(cfg, e, e)
	return e
}

// write lets the handler write text, and returns all bytes that the layer has for the network.
func (e *end) write(text string) (wire []byte) {
	e.toWrite = append(e.toWrite, text...)
	for pieces := e.layer.Outgoing(); len(pieces) > 0; pieces = e.layer.Outgoing() {
		wire = append(wire, bytes.Join(pieces, nil)...)
	}
	return wire
}

// connect returns two ends after their TLS handshake, and the number of bytes that it took.
func connect(t *testing.T) (client, server *end, size int) {
	client, server = newEnd(t), newEnd(t)
	server.layer.Accept()
	require.Equal(t, "switch", string(server.write("switch")))
	ready := false
	client.layer.Connect(func() { ready = true })
	for _, way := range [][2]*end{{client, server}, {server, client}, {client, server}} {
		require.Nil(t, server.layer.Binding())
		wire := way[0].write("")
		size += len(wire)
		for i := range wire {
			way[1].layer.Data(wire[i : i+1])
		}
	}
	require.True(t, ready)
	return client, server, size
}

func TestSessionsHaveTheirOwnBindingsAndEqualSizes(t *testing.T) {
	client, server, size := connect(t)
	require.Len(t, client.layer.Binding(), 32)
	require.Equal(t, client.layer.Binding(), server.layer.Binding())
	for range 20 {
		other, _, otherSize := connect(t)
		require.NotEqual(t, client.layer.Binding(), other.layer.Binding())
		require.Equal(t, size, otherSize, "a simulation wouldn't repeat")
	}
}

func TestBytesArriveHoweverTheNetworkCutsThem(t *testing.T) {
	client, server, _ := connect(t)
	chance := rand.New(rand.NewPCG(1, 2))
	for _, way := range [][2]*end{{client, server}, {server, client}} {
		var sent, wire []byte
		for range 30 {
			text := bytes.Repeat([]byte("private "), 1+chance.IntN(5000))
			sent, wire = append(sent, text...), append(wire, way[0].write(string(text))...)
		}
		require.False(t, bytes.Contains(wire, []byte("private ")))
		for len(wire) > 0 {
			n := min(len(wire), 1+chance.IntN(1<<chance.IntN(17)))
			way[1].layer.Data(wire[:n])
			wire = wire[n:]
		}
		require.True(t, bytes.Equal(sent, way[1].received))
	}
}

func TestTheHandlerWaitsDuringTheHandshake(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // the test fails if a goroutine of a handshake remains
		client, server := newEnd(t), newEnd(t)
		server.layer.Accept()
		server.write("switch")
		require.Empty(t, server.write("private"))
		client.layer.Connect(func() { t.Error("the handshake can't have succeeded") })
		require.NotContains(t, string(client.write("private")), "private")
		client.layer.Closed(io.EOF)
		server.layer.Closed(nil)
	})
}

func TestOnlyAnEndBetweenRecordsIsEOF(t *testing.T) {
	for title, c := range map[string]struct {
		last      func(from *end) []byte
		below     error
		eof, shut bool
	}{
		"nothing":          {func(*end) []byte { return nil }, io.EOF, true, false},
		"a reset":          {func(*end) []byte { return nil }, syscall.ECONNRESET, false, false},
		"part of a header": {func(e *end) []byte { return e.write("x")[:1] }, io.EOF, false, false},
		"part of a record": {func(e *end) []byte { return e.write("x")[:9] }, io.EOF, false, false},
		"a changed record": {func(e *end) []byte { b := e.write("x"); b[5] ^= 1; return b }, io.EOF, false, true},
		"a missing record": {func(e *end) []byte { e.write("x"); return e.write("y") }, io.EOF, false, true},
		"plain text":       {func(*end) []byte { return []byte("plain text") }, io.EOF, false, true},
		"an alert": {func(e *end) []byte {
			e.layer.pipe.allowWrites(true)
			require.NoError(t, e.layer.tls.CloseWrite())
			return e.write("")
		}, io.EOF, false, true},
	} {
		t.Run(title, func(t *testing.T) {
			client, server, _ := connect(t)
			client.layer.Data(append(server.write("first"), c.last(server)...))
			client.layer.Closed(c.below)
			require.Equal(t, "first", string(client.received))
			require.Equal(t, c.shut, client.closed)
			require.Error(t, client.closedFor)
			require.Equal(t, c.eof, errors.Is(client.closedFor, io.EOF), client.closedFor)
		})
	}
}

func FuzzInputInPlaceOfAHandshake(f *testing.F) {
	client := newEnd(f)
	client.layer.Connect(nil)
	f.Add(client.write(""), true)
	client.layer.Closed(nil)
	f.Add([]byte("TRP1 and whatever else"), true)
	f.Add([]byte{21, 3, 3, 0, 2, 1, 0}, false) // the alert close_notify
	f.Fuzz(func(t *testing.T, input []byte, accepts bool) {
		e := newEnd(t)
		if accepts {
			e.layer.Accept()
		} else {
			e.layer.Connect(nil)
		}
		e.layer.Data(input)
		e.layer.Closed(nil)
		require.Empty(t, e.received)
		require.Equal(t, e.closed, errors.Is(e.closedFor, transport.ErrTLS))
		require.NotErrorIs(t, e.closedFor, io.EOF)
	})
}
