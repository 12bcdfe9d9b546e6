package management

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/management/internal/health"
	"github.com/troupe-go/troupe/management/internal/sched"
)

// exposition builds a metrics page in the Prometheus text format, version 0.0.4.
type exposition struct {
	bytes.Buffer
	// family is the name of the metric family written last. It ensures that the _bucket, _sum and
	// _count metrics of a histogram share one header.
	family string
}

var (
	labelEscaper = strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`)
	helpEscaper  = strings.NewReplacer(`\`, `\\`, "\n", `\n`)
)

func (p *exposition) add(prefix string, m Metric) {
	if len(m.Samples) == 0 {
		return
	}
	kind := "gauge"
	switch {
	case m.Histogram:
		kind = "histogram"
	case m.Counter:
		kind = "counter"
	}
	if family := prefix + m.family(); family != p.family {
		p.family = family
		fmt.Fprintf(p, "# HELP %s %s\n# TYPE %s %s\n", family, helpEscaper.Replace(m.Help), family, kind)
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
		fmt.Fprintf(p, "%s%s%s %v\n", prefix, m.Name, text, s.Value)
	}
}

type metricsHandler struct {
	cl          *cluster.Cluster
	application func() []Metric // returns the application's own metrics; may be nil
	timeout     time.Duration

	// logged is the error text from the latest collection of the application's metrics. It prevents
	// every scrape from logging the same error.
	logged atomic.Pointer[string]
}

func (h *metricsHandler) scrape(w http.ResponseWriter, r *http.Request) {
	var p exposition
	for _, m := range Metrics(h.cl) {
		p.add(metricPrefix, m)
	}
	if h.application != nil {
		own, err := h.applicationMetrics(r.Context())
		for _, m := range own {
			p.add("", m)
		}
		text := fmt.Sprint(err)
		if last := h.logged.Swap(&text); err != nil && (last == nil || *last != text) {
			h.cl.System().Log().Error().Err(err).Msg("management: metrics of Config.Metrics are left out")
		}
	}
	w.Header().Set("Content-Type", "text/plain; version=0.0.4; charset=utf-8")
	_, _ = w.Write(p.Bytes())
}

// applicationMetrics calls Config.Metrics and returns the valid metrics. err describes the invalid
// metrics, or the panic or timeout of the call.
func (h *metricsHandler) applicationMetrics(ctx context.Context) (valid []Metric, err error) {
	ctx, cancel := sched.WithTimeout(ctx, h.cl.System(), h.timeout)
	defer cancel()
	all, err := health.Call(ctx, h.cl.System(), func() ([]Metric, error) { return h.application(), nil })
	taken, last := map[string]bool{}, Metric{}
	for _, m := range all {
		invalid := m.validate()
		continues := m.Histogram && last.Histogram && m.family() == last.family()
		if invalid == nil && (taken[m.Name] || taken[m.family()] && !continues) {
			invalid = fmt.Errorf("metric %q appears twice: put all its samples into one Metric", m.Name)
		}
		if invalid != nil {
			err = errors.Join(err, invalid)
			continue
		}
		taken[m.Name], taken[m.family()], last = true, true, m
		valid = append(valid, m.normalized())
	}
	return valid, err
}
