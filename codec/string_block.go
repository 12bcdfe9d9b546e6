package codec

import "strings"

const (
	// stringBlockSize is the size of the blocks of memory that short strings share. A program that
	// keeps one of the strings keeps its whole block, so blocks must be small.
	stringBlockSize = 256
	// sharedStringMax is the length of the longest string that is stored in a shared block.
	sharedStringMax = 32
	// sharingFrom is how many short strings of a body get their own allocation. It keeps a body with
	// few strings from paying for a block.
	sharingFrom = 64
)

// stringBlock holds the short strings that a packReader has decoded most recently. It belongs to one
// body, so that the strings of one message never keep those of another in memory.
type stringBlock struct {
	alone int // number of short strings that have their own allocation
	block strings.Builder
}

// copyString returns a copy of p. Allocating each string separately would take a large part of the
// time for a list of structs, so a body with many short strings stores them in shared blocks.
func (s *stringBlock) copyString(p []byte) string {
	switch {
	case len(p) <= 1 || len(p) > sharedStringMax: // Go needs no allocation for a single byte
		return string(p)
	case s.alone < sharingFrom:
		s.alone++
		return string(p)
	case len(p) > s.block.Cap()-s.block.Len():
		s.block.Reset()
		s.block.Grow(stringBlockSize)
	}
	at := s.block.Len()
	s.block.Write(p)
	return s.block.String()[at:]
}
