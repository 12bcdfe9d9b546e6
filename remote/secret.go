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
	minSecret      = 16 // minimum length of a secret in bytes
	secretDistinct = 6  // minimum number of distinct byte values in a secret
	maxSecrets     = 2
)

// Secret is a shared secret with which nodes authenticate each other. It is never printed: all
// formatting produces "***". The zero value is invalid, and is refused where a secret is required.
// A Secret may be copied, and used concurrently.
type Secret struct {
	// material returns the keys derived from the secret. It is a function so that package fmt can't
	// print the keys: fmt follows pointers, and doesn't call the formatting methods of a Secret in
	// an unexported field.
	material func() *proto.SecretKeys
	// trimmed returns the keys derived from the secret after white space and a byte order mark are
	// removed from its ends. It is nil if there is nothing to remove. A dialer tries the untrimmed
	// keys first, as nodes of release 0.11 do, so an acceptor must know both forms.
	trimmed func() *proto.SecretKeys
}

// NewSecret creates a secret from b, which should be 32 random bytes. It fails if b is shorter than
// 16 bytes, or has fewer than six distinct byte values. Nodes accept each other if their secrets
// differ only in white space or a byte order mark at the ends.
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

// ReadSecret creates a secret from the content of the file at path, without leading and trailing
// white space. The content may be binary, so it isn't decoded as text. ReadSecret blocks while it
// reads the file.
func ReadSecret(path string) (Secret, error) {
	b, err := setting.ReadBinarySecret(path)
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

// IsZero reports whether s is the zero value, which holds no secret.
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
