package clustermetrics

import (
	"errors"
	"math"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/router"
)

// FollowWeights makes Metrics a [router.WeightSource]: a routee's weight is the
// [Load.Room] of its node.
func (m *Metrics) FollowWeights(publish func(weight func(routee actor.PID) float64)) (cancel func(), err error) {
	return m.By(Load.Room).FollowWeights(publish)
}

// By returns weights by a single figure, [Load.FreeCPU], [Load.FreeMemory] or
// [Load.Responsiveness], or by a function of your own:
//
//	metrics.By(clustermetrics.Load.FreeMemory)
//
// The function must be pure. A node for which it doesn't return a positive number gets no messages,
// as long as others get any; if none does, all get equal shares, so that nothing is lost. A node
// without a sample gets the mean weight of the others.
func (m *Metrics) By(headroom func(Load) float64) router.WeightSource { return weights{m, headroom} }

type weights struct {
	m        *Metrics
	headroom func(Load) float64
}

func (w weights) FollowWeights(publish func(weight func(routee actor.PID) float64)) (cancel func(), err error) {
	if w.headroom == nil {
		return nil, errors.New("Metrics.By was given no function")
	}
	sys := w.m.cl.System()
	// A function that panics would do so again, so its follower isn't restarted.
	once := actor.Supervise{Decide: func(error) actor.Directive { return actor.Stop }}
	pid, err := sys.Internal().Spawn("", func() actor.Actor { return &weightUpdater{w, publish} }, once)
	if err != nil {
		return nil, err
	}
	return func() { sys.StopActor(pid) }, nil
}

// weightUpdater is the actor that gives a router new weights when loads change.
type weightUpdater struct {
	weights
	publish func(weight func(routee actor.PID) float64)
}

func (f *weightUpdater) PreStart(ctx *actor.Context) error {
	f.m.Subscribe(ctx.Self())
	return nil
}

func (f *weightUpdater) Receive(ctx *actor.Context) {
	changed, ok := ctx.Message().(Changed)
	if !ok {
		ctx.Unhandled()
		return
	}
	f.publish(weigh(changed.Loads, f.headroom))
}

// weigh returns the weight of a routee by the load of its node.
func weigh(loads []NodeLoad, headroom func(Load) float64) func(routee actor.PID) float64 {
	byAddr, mean := make(map[string]float64, len(loads)), 0.
	for _, n := range loads {
		weight := headroom(n.Load)
		if !(weight > 0) || math.IsInf(weight, 1) { // also if it isn't a number
			weight = 0
		}
		byAddr[n.Node.Addr] = weight
		mean += weight / float64(len(loads))
	}
	return func(routee actor.PID) float64 {
		if weight, ok := byAddr[routee.Location().Addr]; ok {
			return weight
		}
		return mean
	}
}
