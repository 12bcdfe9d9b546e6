package main

import (
	"bytes"
	"fmt"
	"html"
	"slices"

	"github.com/troupe-go/troupe/benchmarks/internal/compare"
)

// Dimensions of the chart, in pixels.
const (
	chartLeft  = 400
	chartWidth = 520
	chartLine  = 26
	chartHead  = 40
)

// chart returns an SVG bar chart of Troupe's speed relative to Pekko's, with one bar per row. A
// dashed line marks equal speed. The row of the bare channel is left out, because it doesn't
// measure Troupe, and so are the rows without Pekko.
func chart(rows []compare.Row) []byte {
	rows = slices.DeleteFunc(slices.Clone(rows), func(r compare.Row) bool { return r.ID == bareChannelID || len(r.Samples[pekkoName]) == 0 })
	most := 1.0
	for _, r := range rows {
		most = max(most, median(speeds(r, pekkoName)))
	}
	bottom := chartHead + chartLine*len(rows)
	var out bytes.Buffer
	fmt.Fprintf(&out, `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 %d %d" font-family="sans-serif" font-size="12">`,
		chartLeft+chartWidth+80, bottom+20)
	out.WriteString(`<style>text{fill:#222}rect{fill:#3b6ea5}line{stroke:#c33}`)
	out.WriteString(`@media(prefers-color-scheme:dark){text{fill:#ddd}rect{fill:#6fa3d8}}</style>`)
	fmt.Fprintf(&out, `<text x="%d" y="22">Troupe's speed as a multiple of Pekko's</text>`, chartLeft)
	for i, r := range rows {
		y, length := chartHead+i*chartLine, median(speeds(r, pekkoName))/most*chartWidth
		fmt.Fprintf(&out, `<text x="%d" y="%d" text-anchor="end">%s</text>`, chartLeft-8, y+15, html.EscapeString(r.ID+" "+r.What))
		fmt.Fprintf(&out, `<rect x="%d" y="%d" width="%.1f" height="%d"/>`, chartLeft, y, length, chartLine-6)
		fmt.Fprintf(&out, `<text x="%.1f" y="%d">%.2f</text>`, chartLeft+length+6, y+15, median(speeds(r, pekkoName)))
	}
	x := chartLeft + chartWidth/most
	fmt.Fprintf(&out, `<line x1="%.1f" y1="%d" x2="%.1f" y2="%d" stroke-dasharray="4 3"/></svg>`+"\n", x, chartHead-6, x, bottom)
	return out.Bytes()
}
