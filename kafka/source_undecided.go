package kafka

import (
	"context"
	"sync"

	"github.com/troupe-go/troupe/feed"
)

// undecided tracks the assigned partitions whose starting offset is unknown, and keeps them
// stopped. If the feed resumes such a partition, undecided stops it again, because there is still
// no offset to read from.
type undecided struct {
	sink    feed.Sink
	resumed chan struct{}

	// mu guards causes. It is also held during Sink.Fail, so that a partition can't be revoked
	// while its failure is being reported.
	mu     sync.Mutex
	causes map[feed.Partition]error
}

func newUndecided(sink feed.Sink) *undecided {
	return &undecided{sink: sink, resumed: make(chan struct{}, 1), causes: map[feed.Partition]error{}}
}

func (u *undecided) add(p feed.Partition, cause error) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.causes[p] = cause
	u.sink.Fail(p, cause)
}

func (u *undecided) remove(partitions []feed.Partition) {
	u.mu.Lock()
	defer u.mu.Unlock()
	for _, p := range partitions {
		delete(u.causes, p)
	}
}

// noteResumed wakes keepStopped after the feed has resumed a partition. It doesn't block.
func (u *undecided) noteResumed() {
	select {
	case u.resumed <- struct{}{}:
	default:
	}
}

// keepStopped runs until ctx is done. Each time the feed resumes a partition, it stops all
// partitions with an unknown starting offset again.
func (u *undecided) keepStopped(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-u.resumed:
		}
		u.mu.Lock()
		for p, cause := range u.causes {
			u.sink.Fail(p, cause)
		}
		u.mu.Unlock()
	}
}
