package loadshed

import (
	"math"
	"slices"
	"time"
)

// Tenant identifies the customer for whom an ask was sent.
type Tenant struct {
	Name   string
	Counts bool // the node tells tenants apart
}

// tenants divides the capacity of one mailbox or class among tenants, by max-min fairness. It counts only the asks that meet a
// queue: how many each tenant sends, and how many are admitted in all. A tenant that sends no more than its share of the
// admitted asks is spared, so the refusals fall on the heavier tenants. The heaviest tenant is never spared.
//
// The zero value is ready.
type tenants struct {
	all       map[string]*tenant
	offered   float64 // the sum of the tenants' counts
	admitted  float64
	share     float64 // the highest count that is spared
	sparesAny bool
	decayed   time.Time
}

type tenant struct {
	offered float64 // recent asks, with an exponential decay
	spared  bool
}

const (
	maxTenants    = 4096 // further tenants aren't counted, and are taken for light
	tenantStep    = 250 * time.Millisecond
	tenantDecay   = 0.9 // for each step
	tenantsSparse = 128 // asks below which each ask changes the shares
	shareMargin   = 1.25
)

// offer counts an ask, and reports whether its tenant is within its share.
func (t *tenants) offer(now time.Time, name string) (spared bool) {
	stepped := t.decay(now)
	own := t.all[name]
	if own == nil {
		own = &tenant{spared: t.share >= 1}
		if len(t.all) < maxTenants {
			t.all[name] = own
		}
	}
	own.offered++
	t.offered++
	if stepped || t.offered < tenantsSparse {
		t.divide()
	}
	return own.spared
}

// admit counts an offered ask that hasn't been refused.
func (t *tenants) admit() {
	t.admitted++
}

// decay ages the counts, and reports whether a step has passed.
func (t *tenants) decay(now time.Time) bool {
	if t.all == nil {
		t.all, t.decayed = map[string]*tenant{}, now
	}
	passed := now.Sub(t.decayed)
	if passed < tenantStep {
		return false
	}
	factor := math.Pow(tenantDecay, float64(passed)/float64(tenantStep))
	t.decayed, t.offered, t.admitted = now, t.offered*factor, t.admitted*factor
	for name, own := range t.all { //det:ok each tenant ages by itself
		own.offered *= factor
		if own.offered < 0.25 {
			delete(t.all, name)
		}
	}
	return true
}

// divide decides which tenants are spared.
func (t *tenants) divide() {
	counts := make([]float64, 0, len(t.all))
	for _, own := range t.all { //det:ok they are sorted
		counts = append(counts, own.offered)
	}
	slices.Sort(counts)
	t.share, t.sparesAny = fairShare(counts, t.admitted), false
	for _, own := range t.all { //det:ok each tenant is judged by itself
		own.spared = own.offered <= t.share && own.offered < counts[len(counts)-1]
		t.sparesAny = t.sparesAny || own.spared
	}
}

// fairShare returns the highest of the sorted demands that max-min fairness satisfies. Counts fluctuate, so the result has
// a margin, as long as the spared demands leave a tenth of the capacity.
func fairShare(demands []float64, capacity float64) float64 {
	share, left := math.Inf(1), capacity
	for i, demand := range demands {
		if equal := left / float64(len(demands)-i); demand > equal {
			share = equal
			break
		}
		left -= demand
	}
	spared := 0.0
	for _, demand := range demands {
		if demand <= share*shareMargin {
			spared += demand
		}
	}
	if spared <= capacity*0.9 {
		return share * shareMargin
	}
	return share
}
