package httpserver

import (
	"cmp"
	"math"
)

// Limits bound what the clients of one port can make a process hold.
type Limits struct {
	// Connections is how many connections may be open.
	Connections int
	// Requests is how many requests may be in progress. As many streams may be open in addition.
	Requests int
}

// Unlimited is a limit that is never reached.
const Unlimited = math.MaxInt32

// The memory limit that pays for one request or connection. An open request takes about a quarter of its share, with two
// goroutines and their buffers, and so does an idle connection. The rest is for the work that the requests cause.
const (
	bytesPerRequest    = 128 << 10
	bytesPerConnection = 64 << 10
	// leastDerived keeps a port usable under a tiny limit.
	leastDerived = 32
)

// Resources are the limits of a process. Zero means no limit.
type Resources struct {
	Memory      int64 // in bytes
	Descriptors int64
}

// ResourcesOf returns the limits of this process, which may use memory bytes.
func ResourcesOf(memory int64) Resources {
	return Resources{Memory: memory, Descriptors: descriptorLimit()}
}

// Service returns the limits of a service's port, which gets half of the descriptors. The fields of
// chosen take precedence: zero is derived, and a negative value is no limit.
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

// Auxiliary returns the limits of a port for operators or other nodes, with room for a number of
// streams. The port gets a fifth of the descriptors at most.
func (r Resources) Auxiliary(streams int) Limits {
	base := min(share(r.Memory, 8*bytesPerConnection), 256)
	streams = min(streams, Unlimited/4)
	return Limits{Connections: min(base+streams, share(r.Descriptors, 5)), Requests: base + 2*streams}
}

// share returns how many parts of a size fit into a limit.
func share(limit, size int64) int {
	if limit <= 0 {
		return Unlimited
	}
	return int(min(max(limit/size, leastDerived), Unlimited))
}
