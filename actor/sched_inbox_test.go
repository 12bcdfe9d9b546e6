package actor

import (
	"math"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestCellsLeaveTheInboxInOrder(t *testing.T) {
	for workers := 1; workers <= 9; workers++ {
		var in inbox
		in.init(workers)
		in.head.Store(math.MaxUint32 - 100) // the positions wrap around
		in.tail.Store(math.MaxUint32 - 100)
		random := rand.New(rand.NewPCG(uint64(workers), 0))
		var pushed, popped uint64
		for range 1000 {
			switch {
			case random.IntN(2) == 0:
				in.push(&cell{id: pushed})
				pushed++
			case popped == pushed:
				require.Nil(t, in.pop())
			default:
				require.Equal(t, popped, in.pop().id)
				popped++
			}
			require.EqualValues(t, pushed-popped, in.len())
		}
	}
}

func TestEachCellLeavesTheInboxOnce(t *testing.T) {
	const goroutines, each = 8, 500
	var in inbox
	in.init(goroutines)
	var taken [goroutines * each]atomic.Int32
	var all sync.WaitGroup
	for g := range goroutines {
		all.Go(func() {
			for i := range each {
				in.push(&cell{id: uint64(g*each + i)})
				if c := in.pop(); c != nil {
					taken[c.id].Add(1)
				}
			}
		})
	}
	all.Wait()
	for c := in.pop(); c != nil; c = in.pop() {
		taken[c.id].Add(1)
	}
	for id := range taken {
		require.EqualValues(t, 1, taken[id].Load())
	}
}

func TestAWorkerTakesABoundedShareOfTheInbox(t *testing.T) {
	for waiting, moved := range map[int]int{1: 0, 2: 0, 9: 4, 1000: maxInboxShare} {
		p := &workers{queues: []*queue{{}, {}}}
		p.inbox.init(len(p.queues))
		for id := range waiting {
			p.inbox.push(&cell{id: uint64(id)})
		}
		w := &worker{p: p, queue: p.queues[0]}
		require.Zero(t, w.takeInbox().id)
		require.Equal(t, waiting-1-moved, p.inbox.len())
		for i := range moved {
			require.EqualValues(t, i+1, w.queue.takeReady().id)
		}
	}
}
