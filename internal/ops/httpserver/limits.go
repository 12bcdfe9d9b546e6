package httpserver

import (
	"cmp"
	"math"
)

// Limits holds the maximum numbers of connections and requests of one HTTP port.
type Limits struct {
	// Connections is how many connections may be open.
	Connections int
	// Requests is how many requests may be in progress. Streams have a separate limit of the same
	// size.
	Requests int
}

// Unlimited is a limit that is never reached.
const Unlimited = math.MaxInt32

// The default limits allow one request or connection for this many bytes of the memory limit. An
// open request, with two goroutines and their buffers, uses about a quarter of its allowance, and
// so does an idle connection. The remainder is for the work that the requests cause.
const (
	bytesPerRequest    = 128 << 10
	bytesPerConnection = 64 << 10
	// leastDerived is the minimum of a computed limit. It keeps a port usable in a process with
	// very little memory or few descriptors.
	leastDerived = 32
)

// Resources holds the memory and file descriptor limits of a process. Zero means no limit.
type Resources struct {
	Memory      int64 // memory limit of the process, in bytes
	Descriptors int64
}

// ResourcesOf returns the given memory limit, in bytes, together with the file descriptor limit of
// this process.
func ResourcesOf(memory int64) Resources {
	return Resources{Memory: memory, Descriptors: descriptorLimit()}
}

// Service returns the limits for the application's HTTP port. A positive field of chosen is used as
// it is, and a negative field means no limit. A zero field is computed from r, so that the port
// uses at most half of the file descriptors.
func (r Resources) Service(chosen Limits) Limits {
	choose := func(chosen, derived int) int {
		if chosen < 0 {
			return Unlimited
		}
		return min(cmp.Or(chosen, derived), Unlimited)
	}
	return Limits{
		Connections: choose(chosen.Connections, min(share(r.Memory, bytesPerConnection), share(r.Descriptors, 2))),
		Requests:    choose(chosen.Requests, share(r.Memory, bytesPerRequest)),
	}
}

// Auxiliary returns the limits for a port that serves operators or other nodes, with extra capacity
// for the given number of streams. The port may use at most a fifth of the file descriptors.
func (r Resources) Auxiliary(streams int) Limits {
	base := min(share(r.Memory, 8*bytesPerConnection), 256)
	streams = min(streams, Unlimited/4)
	return Limits{Connections: min(base+streams, share(r.Descriptors, 5)), Requests: base + 2*streams}
}

// share returns limit/size, but at least leastDerived. It returns Unlimited if limit isn't
// positive.
func share(limit, size int64) int {
	if limit <= 0 {
		return Unlimited
	}
	return int(min(max(limit/size, leastDerived), Unlimited))
}
