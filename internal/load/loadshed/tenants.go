package loadshed

import (
	"math"
	"slices"
	"time"
)

// Tenant identifies the customer for whom an ask was sent.
type Tenant struct {
	Name   string
	Counts bool // whether the node is configured to distinguish tenants
}

// tenants divides the capacity of one mailbox or class among tenants, by max-min fairness. While
// there is a queue, it counts how many asks each tenant sends, and how many are accepted in total.
// A tenant that sends no more than its fair share of the accepted asks is spared (exempt from
// refusals), so the busier tenants bear the refusals. The busiest tenant is never spared.
//
// The zero value is ready for use.
type tenants struct {
	all      map[string]*tenant
	offered  float64 // number of recent asks of all tenants, with exponential decay
	accepted float64
	// share is the fair share: the number of recent asks up to which a tenant is exempt from
	// refusals.
	share     float64
	sparesAny bool
	decayed   time.Time
}

type tenant struct {
	offered float64 // number of the tenant's recent asks, with exponential decay
	spared  bool
}

const (
	// maxTenants is the maximum number of tenants that are tracked. Any further tenant is assumed
	// to send few asks.
	maxTenants  = 4096
	tenantStep  = 250 * time.Millisecond
	tenantDecay = 0.9 // factor by which the counts of asks decay per tenantStep
	// tenantsSparse is the number of recent asks below which the fair shares are recomputed after
	// every ask, instead of periodically.
	tenantsSparse = 128
	shareMargin   = 1.25
)

// offer counts an ask of the named tenant, and reports whether the tenant is within its fair share.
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

// accept records that an ask was accepted. The number of accepted asks is the capacity that is
// divided among the tenants.
func (t *tenants) accept() {
	t.accepted++
}

// decay reduces all counts exponentially if at least tenantStep has passed since it last did so,
// and reports whether it reduced them.
func (t *tenants) decay(now time.Time) bool {
	if t.all == nil {
		t.all, t.decayed = map[string]*tenant{}, now
	}
	passed := now.Sub(t.decayed)
	if passed < tenantStep {
		return false
	}
	factor := math.Pow(tenantDecay, float64(passed)/float64(tenantStep))
	t.decayed, t.offered, t.accepted = now, t.offered*factor, t.accepted*factor
	for name, own := range t.all { //det:ok each tenant ages by itself
		own.offered *= factor
		if own.offered < 0.25 {
			delete(t.all, name)
		}
	}
	return true
}

// divide recomputes the fair share, and marks the tenants within it as exempt from refusals.
func (t *tenants) divide() {
	counts := make([]float64, 0, len(t.all))
	for _, own := range t.all { //det:ok they are sorted
		counts = append(counts, own.offered)
	}
	slices.Sort(counts)
	t.share, t.sparesAny = fairShare(counts, t.accepted), false
	for _, own := range t.all { //det:ok each tenant is judged by itself
		own.spared = own.offered <= t.share && own.offered < counts[len(counts)-1]
		t.sparesAny = t.sparesAny || own.spared
	}
}

// fairShare returns the most that one tenant may use when capacity is divided by max-min fairness,
// or +Inf if all demands fit. demands holds each tenant's demand, in ascending order.
//
// Demands fluctuate, so the share is normally multiplied by shareMargin to spare the tenants that
// are just above it. That margin is left out if the tenants that fit within the raised share would
// together use more than 90 % of capacity.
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
