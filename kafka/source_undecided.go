package kafka

import (
	"context"
	"sync"

	"github.com/troupe-go/troupe/feed"
)

// undecided keeps the assigned partitions stopped whose start is unknown. Resuming such a partition decides nothing.
type undecided struct {
	sink    feed.Sink
	resumed chan struct{}

	mu     sync.Mutex // held during Sink.Fail, which must not overlap the end of an assignment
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

// noteResumed says that the feed has resumed some partition. It doesn't block.
func (u *undecided) noteResumed() {
	select {
	case u.resumed <- struct{}{}:
	default:
	}
}

// keepStopped stops resumed partitions again, until ctx ends.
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
