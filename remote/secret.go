package remote

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/troupe-go/troupe/internal/ops/setting"
	"github.com/troupe-go/troupe/remote/internal/proto"
)

const (
	minSecret      = 16 // bytes
	secretDistinct = 6  // different bytes
	maxSecrets     = 2
)

// Secret is known to all nodes of a cluster and to no one else. It is never printed:
// every way of formatting it gives "***". The zero value is no secret, and is refused
// where one is needed. A Secret may be copied, and used concurrently.
type Secret struct {
	// material is a function because package fmt follows pointers, and doesn't call the
	// methods of unexported fields.
	material func() *proto.SecretKeys
	// trimmed is the material of the secret without white space or a byte order mark at its ends, or
	// nil if it has none. Release 0.2 doesn't trim, so a node proves material first.
	trimmed func() *proto.SecretKeys
}

// NewSecret makes a secret from at least 16 bytes; use 32 random ones. It fails if b is
// shorter, or has fewer than six different bytes. Nodes whose secrets differ only in white space or a
// byte order mark at the ends accept each other.
func NewSecret(b []byte) (Secret, error) {
	if len(b) < minSecret {
		return Secret{}, fmt.Errorf("secret of %d bytes: at least %d are needed; take 32 random ones", len(b), minSecret)
	}
	distinct := map[byte]struct{}{}
	for _, c := range b {
		distinct[c] = struct{}{}
	}
	if len(distinct) < secretDistinct {
		return Secret{}, errors.New("the secret is easily guessed: take 32 random bytes")
	}
	keys, err := proto.DeriveKeys(b)
	if err != nil {
		return Secret{}, err
	}
	s := Secret{material: func() *proto.SecretKeys { return keys }}
	if core := setting.Trim(string(b)); len(core) < len(b) {
		if t, err := NewSecret([]byte(core)); err == nil {
			s.trimmed = t.material
		}
	}
	return s, nil
}

// ReadSecret makes a secret from the content of a file, without white space at its ends. It
// blocks while it reads.
func ReadSecret(path string) (Secret, error) {
	b, err := setting.ReadSecret(path)
	if err != nil {
		return Secret{}, fmt.Errorf("read secret: %w", err)
	}
	s, err := NewSecret(bytes.TrimSpace(b))
	if err != nil {
		return Secret{}, fmt.Errorf("secret in %s: %w", path, err)
	}
	return s, nil
}

const hidden = "***"

// String returns "***".
func (Secret) String() string { return hidden }

// GoString returns "***".
func (Secret) GoString() string { return hidden }

// Format writes "***" whatever the verb.
func (Secret) Format(f fmt.State, _ rune) { _, _ = f.Write([]byte(hidden)) }

// MarshalText returns "***", for JSON and the like.
func (Secret) MarshalText() ([]byte, error) { return []byte(hidden), nil }

// IsZero reports whether s is the zero value, which is no secret.
func (s Secret) IsZero() bool { return s.material == nil }

func checkSecrets(secrets []Secret) error {
	if len(secrets) > maxSecrets {
		return fmt.Errorf("%d secrets: at most %d at a time, the one to use and the one still or already accepted", len(secrets), maxSecrets)
	}
	if slices.ContainsFunc(secrets, Secret.IsZero) {
		return errors.New("a secret is the zero value: make it with NewSecret or ReadSecret")
	}
	return nil
}
