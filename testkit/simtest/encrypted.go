package simtest

import (
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/troupe-go/troupe/remote/transport"
)

// encryptingHandler is the handler of a connection whose node has a shared secret. Its bytes differ
// from run to run, because nonces and keys can't come from a seed, but their number doesn't.
type encryptingHandler interface {
	transport.Handler
	// Abandon releases the goroutine of an unfinished TLS handshake.
	Abandon()
}

// digest returns the value that stands for the outgoing bytes b in the trace.
func (e *end) digest(b []byte) uint64 {
	if _, random := e.h.(encryptingHandler); random {
		return uint64(len(b))
	}
	return xxhash.Sum64(b)
}

func (p *process) noteHandler(h transport.Handler) {
	if h, ok := h.(encryptingHandler); ok {
		p.encrypting = append(p.encrypting, h)
	}
}

func (p *process) forgetHandler(h transport.Handler) {
	p.encrypting = slices.DeleteFunc(p.encrypting, func(other encryptingHandler) bool { return other == h })
}

// abandonHandlers is called when p is killed. Its handlers never learn that their connections have
// closed, so their goroutines would outlive the test.
func (p *process) abandonHandlers() {
	for _, h := range p.encrypting {
		h.Abandon()
	}
	p.encrypting = nil
}
