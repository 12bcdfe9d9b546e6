package secret

import (
	crand "crypto/rand"
	"encoding/binary"
	"math/rand/v2"
)

// Numbers returns a cryptographically strong random generator. seed is actor.Config.Seed. If it is
// 0, the key is obtained from the operating system. Otherwise the key is derived from seed and
// purpose, a label of at most 24 bytes, so that simulations are reproducible.
func Numbers(seed uint64, purpose string) *rand.ChaCha8 {
	var key [32]byte
	if seed == 0 {
		_, _ = crand.Read(key[:]) // never fails
	} else {
		binary.LittleEndian.PutUint64(key[:], seed)
		copy(key[8:], purpose)
	}
	return rand.NewChaCha8(key)
}
