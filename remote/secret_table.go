package remote

import (
	"slices"

	"github.com/troupe-go/troupe/remote/internal/proto"
)

// secretTable holds the accepted secrets for each access class. It is replaced as a whole, never
// modified.
type secretTable [classCount][]Secret

func newSecretTable(c *Config) *secretTable {
	return &secretTable{Member: slices.Clone(c.Secrets), Client: slices.Clone(c.Access.ClientSecrets), Observer: slices.Clone(c.Access.ObserverSecrets)}
}

// first returns the first secret of class, which this node uses when it dials, and the class that
// the secret belongs to. If class has no secrets, first falls back to Member. The secret is zero if
// none is configured.
func (t *secretTable) first(class Class) (Secret, Class) {
	if len(t[class]) == 0 {
		class = Member
	}
	if len(t[class]) == 0 {
		return Secret{}, Member
	}
	return t[class][0], class
}

// prove verifies a dialer's proof against the configured secrets. It returns the session and the
// class of the matching secret, or a nil session if none matches. It always tries all secrets, so
// that its timing doesn't reveal which one matched.
func (t *secretTable) prove(said proto.Transcript, proof []byte) (found *proto.Session, class Class) {
	for c, secrets := range t {
		for _, secret := range secrets {
			for _, material := range []func() *proto.SecretKeys{secret.material, secret.trimmed} {
				if material == nil {
					continue
				}
				if s, ok := material().VerifyDialer(said, proof); ok && found == nil {
					found, class = s, Class(c)
				}
			}
		}
	}
	return found, class
}
