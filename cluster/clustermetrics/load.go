package clustermetrics

import (
	"math"
	"time"

	"github.com/troupe-go/troupe/cluster/membership"
)

// Load describes how busy a node is. Its fields are exponential moving averages, so recent samples
// count more. A field that the node can't measure is 0.
type Load struct {
	// CPU is the fraction of the available processor time that is in use, from 0 to 1. It is the
	// highest of three values: the utilisation of the machine, of the container's quota, and of the
	// process's GOMAXPROCS processors.
	CPU float64
	// Memory is the live memory, which a garbage collection would not free, as a fraction of the
	// memory limit, from 0 to 1. The limit is GOMEMLIMIT, or else the memory of the container or
	// the machine.
	Memory float64
	// Delay is the scheduling delay: how long a message to an idle actor waits until that actor
	// runs. It is capped at one second.
	Delay time.Duration
	// Queue is the length of the run queue: the number of actors that have messages and are waiting
	// to run, divided by the number of goroutines that run actors. It is capped at 1000. If Delay
	// is long but Queue is short, something else is slowing the process, such as other programs.
	// Queue is always 0 with a custom actor.Config.Executor.
	Queue float64
}

// NodeLoad is the load of a node.
type NodeLoad struct {
	Node membership.Node
	Load
}

const (
	// minHeadroom is the lower bound of FreeCPU and FreeMemory. It keeps their product above zero,
	// so that nodes that have exhausted one resource can still be compared by the others.
	minHeadroom = 0.01
	// delayHalf is the scheduling delay at which a node's free capacity counts as halved.
	delayHalf = 100 * time.Millisecond
	// maxDelay caps each measured scheduling delay, so that a single long pause of the process
	// doesn't dominate the average.
	maxDelay = time.Second
	// queueMax caps the run queue length in a sample, so that a single burst of work doesn't
	// dominate the average.
	queueMax = 1000
)

// Room returns a node's free capacity, for comparison with other nodes: 1 if the node is idle, and
// almost 0 if its CPU or memory is exhausted. It is the product of [Load.FreeCPU],
// [Load.FreeMemory] and [Load.Responsiveness], rather than their mean. A node that is low on one
// resource therefore receives little work, however much it has of the others, and a factor that is
// equal on all nodes has no effect.
func (l Load) Room() float64 { return l.FreeCPU() * l.FreeMemory() * l.Responsiveness() }

// FreeCPU returns the fraction of the processor time that is free, but at least 0.01.
func (l Load) FreeCPU() float64 { return max(1-l.CPU, minHeadroom) }

// FreeMemory returns the fraction of the memory limit that is free, but at least 0.01.
func (l Load) FreeMemory() float64 { return max(1-l.Memory, minHeadroom) }

// Responsiveness rates how quickly the node schedules its actors: 1 for a Delay of zero, and 0.5
// for a Delay of 100 ms. It ignores Queue, because a long queue of short turns causes little delay.
func (l Load) Responsiveness() float64 { return 1 / (1 + l.Delay.Seconds()/delayHalf.Seconds()) }

// clamped returns l with each field limited to its valid range.
func (l Load) clamped() Load {
	upTo := func(most, x float64) float64 {
		if x > 0 { // false for NaN, which becomes 0
			return min(x, most)
		}
		return 0
	}
	return Load{CPU: upTo(1, l.CPU), Memory: upTo(1, l.Memory), Delay: min(max(l.Delay, 0), maxDelay), Queue: upTo(queueMax, l.Queue)}
}

// average returns the moving average l after adding sample. elapsed is the time since the previous
// sample.
func (l Load) average(sample Load, elapsed, halfLife time.Duration) Load {
	fresh := 1 - math.Exp2(-elapsed.Seconds()/halfLife.Seconds())
	mix := func(old, sample float64) float64 { return old + (sample-old)*fresh }
	return Load{
		CPU:    mix(l.CPU, sample.CPU),
		Memory: mix(l.Memory, sample.Memory),
		Delay:  time.Duration(mix(float64(l.Delay), float64(sample.Delay))),
		Queue:  mix(l.Queue, sample.Queue),
	}.clamped()
}
