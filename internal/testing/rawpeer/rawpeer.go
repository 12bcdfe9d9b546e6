package rawpeer

import (
	"crypto/hkdf"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"io"
)

// Magic is the prefix that each side sends at the start of a connection.
const Magic = "TRP1"

// The kinds of frames.
const (
	KindHello     byte = 1
	KindWelcome   byte = 2
	KindRefusal   byte = 3
	KindChallenge byte = 4
	KindProof     byte = 5
	KindMessage   byte = 10
	KindSystem    byte = 11
	KindAck       byte = 12
	KindNack      byte = 13
)

// frameMaxBack is the maximum length of a frame that the accepting node sends back to the dialer.
const frameMaxBack = 4096

// Frame encodes a frame: a four-byte length, kind, and body.
func Frame(kind byte, body ...byte) []byte {
	b := binary.BigEndian.AppendUint32(nil, uint32(1+len(body)))
	return append(append(b, kind), body...)
}

// AppendString appends s to b in wire format: a uvarint length followed by the bytes.
func AppendString(b []byte, s string) []byte {
	return append(binary.AppendUvarint(b, uint64(len(s))), s...)
}

// Greeting holds the fields of the hello frame, which opens a handshake. Zero values are sent
// unchanged; no defaults are applied.
type Greeting struct {
	Version, Stream           byte // protocol version, and kind of stream
	System, Cluster, Addr, To string
	UID                       uint64
	Features                  byte
}

// Fields returns the encoded fields of the hello.
func (g Greeting) Fields() []byte {
	b := []byte{g.Version, 1, g.Stream}
	b = AppendString(AppendString(b, g.System), g.Addr)
	b = AppendString(binary.BigEndian.AppendUint64(b, g.UID), g.Cluster)
	b = binary.BigEndian.AppendUint64(b, 0) // fingerprint of the registered types
	b = AppendString(binary.AppendUvarint(b, 1<<20), g.To)
	b = append(append(b, g.Features), make([]byte, 32)...) // feature flags, then a nonce of zeros
	return append(b, 0, 0)                                 // the first stream of its kind; no large messages are accepted
}

// Hello returns the first bytes that a dialer sends: [Magic], followed by the hello frame.
func (g Greeting) Hello() []byte { return append([]byte(Magic), Frame(KindHello, g.Fields()...)...) }

// Role identifies one side of a handshake that authenticates with a shared secret.
type Role string

// The Dialer opens the connection, and the Acceptor accepts it.
const (
	Dialer   Role = "dialer"
	Acceptor Role = "acceptor"
)

// Transcript returns the SHA-256 digest that a [Proof] authenticates. It covers the hello, the
// challenge and, on a TLS connection, the channel binding.
func Transcript(hello, challenge []byte, binding ...byte) []byte {
	b := AppendString(AppendString(nil, string(hello)), string(challenge))
	sum := sha256.Sum256(AppendString(b, string(binding)))
	return sum[:]
}

// Proof returns the HMAC with which one side of a handshake proves that it knows secret. by is that
// side's role, and said is the handshake data to authenticate.
func Proof(secret string, by Role, said ...[]byte) []byte {
	key, err := hkdf.Key(sha256.New, []byte(secret), nil, "troupe handshake, "+string(by), 32)
	if err != nil {
		return nil // not expected: HKDF can derive 32 bytes from any secret
	}
	h := hmac.New(sha256.New, key)
	for _, b := range said {
		_, _ = h.Write(b)
	}
	return h.Sum(nil)
}

// Message returns a message frame for the actor at path. typeName is the message's wire name, and
// body is its encoding.
func Message(path, typeName string, body ...byte) []byte {
	b := append(AppendString([]byte{0}, path), 0)
	return Frame(KindMessage, append(AppendString(b, typeName), body...)...)
}

// ReadMagic reads the first bytes that the accepting node sends, and returns an error unless they
// are [Magic].
func ReadMagic(from io.Reader) error {
	b := make([]byte, len(Magic))
	if _, err := io.ReadFull(from, b); err != nil {
		return err
	}
	if string(b) != Magic {
		return fmt.Errorf("the way back begins with %q instead of %q", b, Magic)
	}
	return nil
}

// ReadFrame reads the next frame that the accepting node sends. Call [ReadMagic] first.
func ReadFrame(from io.Reader) (kind byte, body []byte, err error) {
	head := make([]byte, 5)
	if _, err := io.ReadFull(from, head); err != nil {
		return 0, nil, err
	}
	n := binary.BigEndian.Uint32(head)
	if n == 0 || n > frameMaxBack {
		return 0, nil, fmt.Errorf("a frame of %d bytes on the way back", n)
	}
	body = make([]byte, n-1)
	_, err = io.ReadFull(from, body)
	return head[4], body, err
}

// Prove performs the dialer's side of the handshake with secret, which may deliberately be wrong.
// It returns the kind of the node's final frame: [KindWelcome] or [KindRefusal].
func Prove(conn io.ReadWriter, g Greeting, secret string) (kind byte, err error) {
	if _, err := conn.Write(g.Hello()); err != nil {
		return 0, err
	}
	if err := ReadMagic(conn); err != nil {
		return 0, err
	}
	kind, challenge, err := ReadFrame(conn)
	if err != nil || kind != KindChallenge {
		return kind, err
	}
	proof := Proof(secret, Dialer, Transcript(g.Fields(), challenge))
	if _, err := conn.Write(Frame(KindProof, proof...)); err != nil {
		return 0, err
	}
	kind, _, err = ReadFrame(conn)
	return kind, err
}
