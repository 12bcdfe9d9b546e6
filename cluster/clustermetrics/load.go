package clustermetrics

import (
	"math"
	"time"

	"github.com/troupe-go/troupe/cluster/membership"
)

// Load says how busy a node is. Its figures are averages in which recent samples count
// more. A figure that the node can't measure is 0.
type Load struct {
	// CPU is the share of processor time that is in use, from 0 to 1: of the machine, of the
	// container's quota, or of GOMAXPROCS processors, whichever leaves the least.
	CPU float64
	// Memory is the share of the memory limit that a garbage collection would not free, from
	// 0 to 1. The limit is GOMEMLIMIT, or else the memory of the container or the machine.
	Memory float64
	// Delay is how long a message waits in the mailbox of an idle actor until the actor gets its
	// turn, up to a second.
	Delay time.Duration
	// Queue is the length of the run queue: how many actors have messages and wait for their turn,
	// per goroutine that runs actors, up to 1000. If Delay is long and Queue short, something else
	// holds up the process, such as other programs. With an actor.Config.Executor it is 0.
	Queue float64
}

// NodeLoad is the load of a node.
type NodeLoad struct {
	Node membership.Node
	Load
}

const (
	// minHeadroom is the free share that a full node still counts as having, so that full nodes
	// differ by their other figures.
	minHeadroom = 0.01
	// delayHalf is the delay with which a node counts as having half the room.
	delayHalf = 100 * time.Millisecond
	// maxDelay limits what a single pause of the process adds to the average.
	maxDelay = time.Second
	// queueMax does the same for a single burst of work.
	queueMax = 1000
)

// Room says how much work a node can take, compared with others: 1 if it is idle, almost 0 if its
// processors or its memory are full. It is the product of [Load.FreeCPU], [Load.FreeMemory] and
// [Load.Responsiveness], not their mean: a node that is short of one thing gets little work,
// however much it has of the others, and a figure that all nodes have in common makes no
// difference.
func (l Load) Room() float64 { return l.FreeCPU() * l.FreeMemory() * l.Responsiveness() }

// FreeCPU is the share of processor time that is free, but at least 0.01.
func (l Load) FreeCPU() float64 { return max(1-l.CPU, minHeadroom) }

// FreeMemory is the share of the memory limit that is free, but at least 0.01.
func (l Load) FreeMemory() float64 { return max(1-l.Memory, minHeadroom) }

// Responsiveness says how soon actors get their turns: 1 if at once, 0.5 with a Delay of 100 ms.
// It ignores Queue, because a long queue of short turns delays nobody.
func (l Load) Responsiveness() float64 { return 1 / (1 + l.Delay.Seconds()/delayHalf.Seconds()) }

// within returns l with each figure in its range.
func (l Load) within() Load {
	upTo := func(most, x float64) float64 {
		if x > 0 { // not if it isn't a number
			return min(x, most)
		}
		return 0
	}
	return Load{CPU: upTo(1, l.CPU), Memory: upTo(1, l.Memory), Delay: min(max(l.Delay, 0), maxDelay), Queue: upTo(queueMax, l.Queue)}
}

// average returns the moving average after another sample. elapsed is the time since the
// one before.
func (l Load) average(sample Load, elapsed, halfLife time.Duration) Load {
	fresh := 1 - math.Exp2(-elapsed.Seconds()/halfLife.Seconds())
	mix := func(old, sample float64) float64 { return old + (sample-old)*fresh }
	return Load{
		CPU:    mix(l.CPU, sample.CPU),
		Memory: mix(l.Memory, sample.Memory),
		Delay:  time.Duration(mix(float64(l.Delay), float64(sample.Delay))),
		Queue:  mix(l.Queue, sample.Queue),
	}.within()
}
