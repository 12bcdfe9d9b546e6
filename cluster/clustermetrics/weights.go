package clustermetrics

import (
	"errors"
	"math"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/router"
)

// FollowWeights implements [router.WeightSource]. A routee's weight is the free capacity of its
// node, [Load.Room].
func (m *Metrics) FollowWeights(publish func(weight func(routee actor.PID) float64)) (cancel func(), err error) {
	return m.By(Load.Room).FollowWeights(publish)
}

// By returns a source of router weights that applies headroom to each node's load. Pass
// [Load.FreeCPU], [Load.FreeMemory], [Load.Responsiveness] or a function of your own:
//
//	metrics.By(clustermetrics.Load.FreeMemory)
//
// The function must be pure. A node whose weight isn't positive receives no messages. If that
// applies to all nodes, they receive equal shares instead, so that no message is lost. A node
// without a sample is given the mean weight of the others.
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
	// Don't restart the updater: a headroom function that has panicked would panic again.
	once := actor.Supervise{Decide: func(error) actor.Directive { return actor.Stop }}
	pid, err := access.Spawner(sys).Spawn("", func() actor.Actor { return &weightUpdater{w, publish} }, once)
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

// weigh returns a function that maps a routee to headroom(load of the routee's node). Routees on
// nodes that aren't in loads have the mean weight.
func weigh(loads []NodeLoad, headroom func(Load) float64) func(routee actor.PID) float64 {
	byAddr, mean := make(map[string]float64, len(loads)), 0.
	for _, n := range loads {
		weight := headroom(n.Load)
		if !(weight > 0) || math.IsInf(weight, 1) { // the negated comparison also catches NaN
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
