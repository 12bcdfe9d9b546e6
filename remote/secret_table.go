package remote

import (
	"slices"

	"github.com/troupe-go/troupe/remote/internal/proto"
)

type secretTable [classCount][]Secret

func newSecretTable(c *Config) *secretTable {
	return &secretTable{Member: slices.Clone(c.Secrets), Client: slices.Clone(c.Access.ClientSecrets), Observer: slices.Clone(c.Access.ObserverSecrets)}
}

// first returns the secret by which this node proves itself as a class, or as a member if the class has
// none.
func (t *secretTable) first(class Class) (Secret, Class) {
	if len(t[class]) == 0 {
		class = Member
	}
	if len(t[class]) == 0 {
		return Secret{}, Member
	}
	return t[class][0], class
}

// prove finds the secret that a dialer has proved to know, and its class. It tries all
// secrets, so the time it takes reveals nothing.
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
