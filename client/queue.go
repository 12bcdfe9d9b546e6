package client

import (
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/client/internal/core"
	"github.com/troupe-go/troupe/internal/wire"
)

// queued is a message on its way to the cluster. For an ask, deadline is when the asker
// gives up.
type queued struct {
	metadata wire.Metadata
	frame    core.Frame
	to       actor.PID
	msg      any
	from     actor.PID
	deadline time.Time
	sent     int // bytes that it counts for in the window, once it was sent

	forwarded bool // a handler has had the request of the ask
}

const overhead = 200 // what a queued message takes besides its body, about

func (q queued) size() int { return len(q.frame.Body) + overhead }

// queue has the messages that wait for a connection, of max bytes in all.
type queue struct {
	max, size int
	all       []queued
}

// add appends a message and returns those that have to give way: the oldest ones first, and
// at last the message itself if there is no room for it at all.
func (s *queue) add(q queued) (dropped []queued) {
	s.all = append(s.all, q)
	s.size += q.size()
	n := 0
	for s.size > s.max {
		s.size -= s.all[n].size()
		n++
	}
	dropped, s.all = s.all[:n:n], s.all[n:]
	return dropped
}

// take returns all messages and leaves none.
func (s *queue) take() []queued {
	all := s.all
	s.all, s.size = nil, 0
	return all
}

// hasTells reports whether a message waits that isn't an ask.
func (s *queue) hasTells() bool {
	return slices.ContainsFunc(s.all, func(q queued) bool { return q.frame.Kind == core.Tell })
}
