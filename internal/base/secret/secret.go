package secret

import (
	crand "crypto/rand"
	"encoding/binary"
	"math/rand/v2"
)

// Numbers returns a source for one purpose, whose name has at most 24 bytes. seed is actor.Config.Seed. If it
// is 0, the key comes from the operating system. Otherwise the numbers repeat, for the sake of simulations.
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
