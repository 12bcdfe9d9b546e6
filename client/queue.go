package client

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/client/internal/core"
	"github.com/troupe-go/troupe/internal/wire"
)

// queued is an outgoing message to the cluster, with its encoded frame. For an ask, deadline is the
// time at which the ask times out.
type queued struct {
	metadata wire.Metadata
	frame    core.Frame
	to       actor.PID
	msg      any
	from     actor.PID
	deadline time.Time
	sent     int // bytes of the send window that the message uses once sent

	// forwarded is set for an ask whose request a handler has already received and then forwarded
	// to the cluster.
	forwarded bool
	// cancelled is set when the asker gives up. It is nil unless the message is an ask.
	cancelled *atomic.Bool
}

const overhead = 200 // estimated bytes per queued message, excluding its body

func (q queued) size() int { return len(q.frame.Body) + overhead }

// queue buffers outgoing messages while the client is disconnected, or while a handover holds them
// back.
type queue struct {
	max, size int
	all       []queued
}

// push appends q, even if that exceeds the size limit.
func (s *queue) push(q queued) {
	s.all = append(s.all, q)
	s.size += q.size()
}

// add appends q, then removes and returns the oldest messages until the queue is within its size
// limit. If q alone exceeds the limit, q is dropped too.
func (s *queue) add(q queued) (dropped []queued) {
	s.push(q)
	n := 0
	for s.size > s.max {
		s.size -= s.all[n].size()
		n++
	}
	dropped, s.all = s.all[:n:n], s.all[n:]
	return dropped
}

// take removes and returns the messages for which wanted returns true, oldest first.
func (s *queue) take(wanted func(queued) bool) (taken []queued) {
	all := s.all
	s.all, s.size = nil, 0
	for _, q := range all {
		if wanted(q) {
			taken = append(taken, q)
		} else {
			s.push(q)
		}
	}
	return taken
}

// hasTells reports whether the queue contains any tells, as opposed to asks.
func (s *queue) hasTells() bool {
	return slices.ContainsFunc(s.all, func(q queued) bool { return q.frame.Kind == core.Tell })
}
