package management_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/testing/frozen"
	"github.com/troupe-go/troupe/management"
	"github.com/troupe-go/troupe/sharding"
)

// TestAnswersAreAsDescribed checks the server against openapi.yaml, and this test checks openapi.yaml
// against the released API.
func TestRoutesAreAPI(t *testing.T) {
	inCluster(t, func(t *testing.T, nodes []*node) {
		d := describe(t, nodes[0])
		var lines []string
		for _, o := range d.operations() {
			lines = append(lines, d.request(o)...)
			for status, response := range o.object["responses"].(object) {
				lines = append(lines, d.content(fmt.Sprint(o.method, " ", o.path, " answers ", status), response)...)
			}
		}
		for name, schema := range d.all["components"].(object)["schemas"].(object) {
			lines = append(lines, d.fields("schema "+name, schema)...)
		}
		frozen.Check(t, "operations/http.txt", lines, *update)
	})
}

// request describes what an operation accepts. All its requirements are in one line, so that a new
// requirement counts as a change.
func (d *description) request(o operation) (lines []string) {
	at := o.method + " " + o.path
	var demands []string
	if security, stated := o.object["security"]; !stated || len(list(security)) > 0 {
		demands = append(demands, "credentials")
	}
	for _, p := range o.params {
		lines = append(lines, fmt.Sprint(at, " takes ", p["in"], " ", p["name"]))
		if p["required"] == true {
			demands = append(demands, p["name"].(string))
		}
	}
	bodies, _ := d.resolve(o.object["requestBody"])["content"].(object)
	for _, body := range bodies {
		for _, name := range list(d.resolve(body.(object)["schema"])["required"]) {
			demands = append(demands, name.(string))
		}
	}
	slices.Sort(demands)
	lines = append(lines, fmt.Sprint(at, " needs ", slices.Compact(demands)))
	return append(lines, d.content(at+" takes", o.object["requestBody"])...)
}

// content describes the body of a request or response.
func (d *description) content(at string, body any) (lines []string) {
	kinds, _ := d.resolve(body)["content"].(object)
	for kind, content := range kinds {
		lines = append(lines, d.fields(at+" "+kind, content.(object)["schema"])...)
	}
	return lines
}

// fields describes a schema and everything in it, up to references to named schemas.
func (d *description) fields(at string, schema any) []string {
	s, _ := schema.(object)
	if ref, ok := s["$ref"].(string); ok {
		return []string{at + ": " + strings.TrimPrefix(ref, "#/components/schemas/")}
	}
	lines := []string{at}
	if s["type"] != nil {
		lines[0] += fmt.Sprint(": ", s["type"])
	}
	for _, value := range list(s["enum"]) {
		lines = append(lines, fmt.Sprint(at, " may be ", value))
	}
	properties, _ := s["properties"].(object)
	for name, property := range properties {
		lines = append(lines, d.fields(at+" ."+name, property)...)
	}
	for _, name := range list(s["required"]) {
		if !strings.Contains(at, " takes ") {
			lines = append(lines, fmt.Sprint(at, " .", name, " is always present"))
		}
	}
	for _, part := range list(s["allOf"]) {
		lines = append(lines, d.fields(at, part)...)
	}
	for keyword, suffix := range map[string]string{"items": " []", "additionalProperties": " .*"} {
		if inner, ok := s[keyword]; ok {
			lines = append(lines, d.fields(at+suffix, inner)...)
		}
	}
	return lines
}

func TestMetricsAreAPI(t *testing.T) {
	inShop(t, func(nodes []*node, d *description) {
		// The metrics of backups have labels only once a shard has a holder.
		hosts := []padHost{startPads(d.t, nodes[0].cl, 1), startPads(d.t, nodes[1].cl, 1)}
		_, err := sharding.Start(nodes[0].cl, sharding.Config[write]{
			Name: "savedpad", Save: sharding.In(&padStore{}), New: func(*sharding.Entity) actor.Receiver[write] { return &pad{} },
		})
		require.NoError(d.t, err)
		time.Sleep(5 * time.Second)
		hosts[0].writeAll()
		var lines []string
		for _, n := range nodes {
			for _, m := range management.Metrics(n.cl) {
				kind := "gauge"
				if m.Counter {
					kind = "counter"
				}
				lines = append(lines, fmt.Sprintf("troupe_%s is a %s", m.Name, kind))
				for _, sample := range m.Samples {
					require.Zero(d.t, len(sample.Labels)%2)
					for label := range slices.Chunk(sample.Labels, 2) {
						lines = append(lines, fmt.Sprintf("troupe_%s has the label %s", m.Name, label[0]))
					}
				}
			}
		}
		frozen.Check(d.t, "operations/metrics.txt", lines, *update)
	})
}
