package management

import (
	"bytes"
	"fmt"
	"net/http"
	"strings"

	"github.com/troupe-go/troupe/cluster"
)

// exposition is a text in Prometheus' exposition format, version 0.0.4.
type exposition struct{ bytes.Buffer }

// labelEscaper has all escapes of the format.
var labelEscaper = strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`)

func (p *exposition) add(m Metric) {
	if len(m.Samples) == 0 {
		return
	}
	name, kind := m.Name, "gauge"
	switch {
	case m.Histogram:
		name, kind = strings.TrimSuffix(m.Name, "_bucket"), "histogram"
	case m.Counter:
		kind = "counter"
	}
	if !m.Histogram || name != m.Name { // the parts of a histogram follow its buckets
		fmt.Fprintf(p, "# HELP troupe_%s %s\n# TYPE troupe_%s %s\n", name, m.Help, name, kind)
	}
	for _, s := range m.Samples {
		var labels []string
		for i := 0; i+1 < len(s.Labels); i += 2 {
			labels = append(labels, s.Labels[i]+`="`+labelEscaper.Replace(s.Labels[i+1])+`"`)
		}
		text := ""
		if len(labels) > 0 {
			text = "{" + strings.Join(labels, ",") + "}"
		}
		fmt.Fprintf(p, "troupe_%s%s %v\n", m.Name, text, s.Value)
	}
}

// metricsHandler serves the metrics to Prometheus.
type metricsHandler struct{ cl *cluster.Cluster }

// scrape answers with the metrics of this node.
func (h metricsHandler) scrape(w http.ResponseWriter, _ *http.Request) {
	var p exposition
	for _, one := range Metrics(h.cl) {
		p.add(one)
	}
	w.Header().Set("Content-Type", "text/plain; version=0.0.4; charset=utf-8")
	_, _ = w.Write(p.Bytes())
}
