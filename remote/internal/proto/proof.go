package proto

import (
	"crypto/hkdf"
	"crypto/hmac"
	"crypto/sha256"
	"fmt"

	"github.com/troupe-go/troupe/internal/wire"
)

// The sizes of a handshake's nonces and proofs, in bytes.
const (
	NonceSize = 32
	ProofSize = sha256.Size
)

// SecretKeys are the HMAC keys derived from a shared secret. The dialer and the acceptor use
// different keys, so that an attacker can't reflect a node's own proof back to it.
type SecretKeys struct{ Dialer, Acceptor []byte }

// DeriveKeys derives the dialer's and the acceptor's keys from secret, using HKDF.
func DeriveKeys(secret []byte) (*SecretKeys, error) {
	dialer, err := hkdf.Key(sha256.New, secret, nil, "troupe handshake, dialer", sha256.Size)
	if err != nil {
		return nil, fmt.Errorf("derive keys from the secret: %w", err)
	}
	acceptor, err := hkdf.Key(sha256.New, secret, nil, "troupe handshake, acceptor", sha256.Size)
	if err != nil {
		return nil, fmt.Errorf("derive keys from the secret: %w", err)
	}
	return &SecretKeys{dialer, acceptor}, nil
}

// Transcript is a hash of the handshake up to the proofs of the secret. It covers both nonces, the
// dialer's identity, the dialed address, the lane, the offered versions and features, and the
// chosen version. With TLS it also covers the channel binding. If any of these is changed in
// transit, both proofs are invalid.
type Transcript [sha256.Size]byte

// NewTranscript hashes the bodies of the hello and challenge frames, together with the TLS channel
// binding, which may be nil.
func NewTranscript(hello, challenge, binding []byte) Transcript {
	var b []byte
	for _, part := range [][]byte{hello, challenge, binding} {
		b = wire.AppendBytes(b, part)
	}
	return sha256.Sum256(b)
}

// Session creates and verifies the proofs of a shared secret for one handshake. It holds the
// secret's keys and the handshake's transcript.
type Session struct {
	keys *SecretKeys
	said Transcript
}

// DialerProof returns the proof that the dialer knows the secret.
func (s *Session) DialerProof() []byte { return mac(s.keys.Dialer, s.said[:]) }

// AcceptorProof returns the proof that a welcome or refusal, with the given kind and body, is from
// a node that knows the secret. The proof covers the whole body, including the acceptor's identity.
func (s *Session) AcceptorProof(kind Kind, body []byte) []byte {
	return mac(s.keys.Acceptor, s.said[:], []byte{byte(kind)}, body)
}

// Open reverses [Seal]. It returns the acceptor's answer without the trailing proof of the secret,
// and reports whether that proof is valid.
func (s *Session) Open(kind Kind, answer []byte) (body []byte, ok bool) {
	if len(answer) < ProofSize {
		return nil, false
	}
	body = answer[:len(answer)-ProofSize]
	return body, hmac.Equal(answer[len(body):], s.AcceptorProof(kind, body))
}

// VerifyDialer reports whether proof shows that the dialing node knows the shared secret, for the
// handshake with the transcript said. The returned session may only be used if it does.
func (k *SecretKeys) VerifyDialer(said Transcript, proof []byte) (*Session, bool) {
	s := &Session{keys: k, said: said}
	return s, hmac.Equal(proof, s.DialerProof())
}

func mac(key []byte, parts ...[]byte) []byte {
	h := hmac.New(sha256.New, key)
	for _, p := range parts {
		_, _ = h.Write(p) // never fails
	}
	return h.Sum(nil)
}

// NewSession returns the session for a handshake with the given keys and transcript.
func NewSession(keys *SecretKeys, said Transcript) *Session { return &Session{keys: keys, said: said} }
