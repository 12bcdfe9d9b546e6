package scaling_test

import (
	"bytes"
	"fmt"
	"time"
)

// The plot's area in pixels, and the rate at its top.
const (
	plotLeft, plotRight = 50, 790
	plotTop, plotBottom = 50, 270
	maxRate             = 250
	chartStep           = 2 * time.Second
)

// chart draws the offered writes, the answered writes and the capacity over time.
func (s *service) chart() []byte {
	phases := s.phases[1:]
	from, to := phases[0].from, phases[len(phases)-1].to
	x := func(at time.Time) float64 {
		return plotLeft + (plotRight-plotLeft)*max(0, float64(at.Sub(from)))/float64(to.Sub(from))
	}
	y := func(rate float64) float64 { return plotBottom - (plotBottom-plotTop)*rate/maxRate }
	var svg bytes.Buffer
	add := func(format string, args ...any) { fmt.Fprintf(&svg, format+"\n", args...) }
	add(`<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 800 320" font-family="sans-serif" font-size="12" fill="#333">`)
	add(`<rect width="800" height="320" fill="#fff"/><text x="8" y="16">writes a second</text>`)
	for rate := 0.0; rate <= maxRate; rate += 50 {
		add(`<path d="M%d %.0fH%d" stroke="#eee"/><text x="44" y="%.0f" text-anchor="end">%.0f</text>`, plotLeft, y(rate), plotRight, y(rate)+4, rate)
	}
	for _, p := range phases {
		add(`<path d="M%.0f 30V%d" stroke="#ccc"/><text x="%.0f" y="42">%s</text>`, x(p.from), plotBottom, x(p.from)+3, p.name)
		add(`<text x="%.0f" y="286" text-anchor="middle">%.0f s</text>`, x(p.from), p.from.Sub(from).Seconds())
	}
	var offered, answered, capacity string
	for at := from; !at.Add(chartStep).After(to); at = at.Add(chartStep) {
		sent, good := s.between(at, at.Add(chartStep))
		offered += fmt.Sprintf("%.0f,%.0f ", x(at.Add(chartStep/2)), y(float64(len(sent))/chartStep.Seconds()))
		answered += fmt.Sprintf("%.0f,%.0f ", x(at.Add(chartStep/2)), y(float64(good)/chartStep.Seconds()))
	}
	ends := append(s.changes[1:len(s.changes):len(s.changes)], change{at: to})
	for i, c := range s.changes {
		level := y(float64(c.hosts) * hostCapacity)
		capacity += fmt.Sprintf("%.0f,%.0f %.0f,%.0f ", x(c.at), level, x(ends[i].at), level)
	}
	for i, line := range []struct{ name, points, style string }{
		{"capacity of the hosts", capacity, `stroke="#999" stroke-dasharray="4 3"`},
		{"offered", offered, `stroke="#e69f00" stroke-width="4"`},
		{"answered", answered, `stroke="#0072b2" stroke-width="2"`},
	} {
		add(`<polyline points="%s" fill="none" %s/>`, line.points, line.style)
		add(`<path d="M%d 306h24" %s/><text x="%d" y="310">%s</text>`, plotLeft+180*i, line.style, plotLeft+180*i+30, line.name)
	}
	add(`</svg>`)
	return svg.Bytes()
}
