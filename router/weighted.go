package router

import (
	"errors"
	"math"
	"math/rand/v2"
	"sort"

	"github.com/troupe-go/troupe/actor"
)

// Weighted sends each message to a random routee, in proportion to the routees' weights. Until the
// source has published weights, or if all are 0, all routees are equally likely, because handling a
// message late is better than dropping it.
type Weighted struct {
	// Weights provides the weights. It is required.
	Weights WeightSource

	weight func(actor.PID) float64 // latest function from Weights; nil until one is published
}

// WeightSource provides the weights of the routees of a [Weighted] router: [NodeWeights],
// or measurements such as those of package cluster/clustermetrics.
type WeightSource interface {
	// FollowWeights calls publish with a function that returns the weight of a routee, and
	// calls it again whenever weights change, until cancel is called. A routee whose weight
	// is negative, 0 or not finite gets no messages. The function must be pure. Otherwise
	// the rules of [Source] apply.
	FollowWeights(publish func(weight func(routee actor.PID) float64)) (cancel func(), err error)
}

// NodeWeights is a [WeightSource] that never changes: weights by the address of a routee's
// node. Nodes that are not in the map have the weight 1.
type NodeWeights map[string]float64

// FollowWeights publishes the weights once.
func (n NodeWeights) FollowWeights(publish func(func(actor.PID) float64)) (func(), error) {
	publish(func(r actor.PID) float64 {
		if w, ok := n[r.Location().Addr]; ok {
			return w
		}
		return 1
	})
	return nil, nil
}

func (w Weighted) check(bool) error {
	if isNil(w.Weights) {
		return errors.New("Weighted.Weights is nil: give it a WeightSource, such as NodeWeights")
	}
	return nil
}

func (w Weighted) newPicker(routees []actor.PID, _ Picker, random *rand.Rand) Picker {
	p := weightedPicker{limits: make([]float64, len(routees)), random: random}
	for i, r := range routees {
		if w.weight != nil {
			if weight := w.weight(r); weight > 0 && !math.IsInf(weight, 1) {
				p.total += weight
			}
		}
		p.limits[i] = p.total
	}
	if p.total == 0 || math.IsInf(p.total, 1) {
		return randomPicker{len(routees), random}
	}
	return p
}

// weightedPicker assigns each routee an interval as long as its weight. limits are the ends
// of the intervals.
type weightedPicker struct {
	limits []float64
	total  float64
	random *rand.Rand
}

// Pick returns the routee whose interval contains a random point.
func (p weightedPicker) Pick(any) int {
	at := p.random.Float64() * p.total
	return sort.Search(len(p.limits)-1, func(i int) bool { return p.limits[i] > at })
}
