package management

import (
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/access"
)

// ofLoadShedding adds the metrics that show which actor types are shedding load, and whether more
// nodes would relieve the overload.
func (m *metrics) ofLoadShedding(sys *actor.System) {
	gates := access.System(sys).Gates
	var demands []Sample
	scaleOut := 0.0
	for _, r := range gates.Reports(sys.Clock().Now()) {
		demands = append(demands, Sample{r.Demand, []string{"type", r.Name, "place", r.Place.String()}})
		if r.Scales {
			scaleOut = max(scaleOut, r.Demand)
		}
	}
	m.gauge("overload_demand_ratio", "Offered asks over admitted asks, for each overloaded type and the place where its work waits.", demands...)
	m.gauge("scale_out_demand_ratio", "The highest demand of an overload that more nodes would relieve; 0 if there is none.", Sample{Value: scaleOut})
}
