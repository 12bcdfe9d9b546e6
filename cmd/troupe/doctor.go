package main

import (
	"cmp"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/troupe-go/troupe/internal/ops/adminapi"
)

type (
	// examination holds the doctor's findings for one node.
	examination struct {
		Node     string             `json:"node"`
		Findings []adminapi.Finding `json:"findings"`
		Error    string             `json:"error,omitempty"` // why the node wasn't examined
	}
	// diagnosis is one finding of the doctor, together with all nodes that report it.
	diagnosis struct {
		adminapi.Finding
		nodes []string
	}
)

// examinedAtOnce limits how many nodes "troupe doctor" queries concurrently.
const examinedAtOnce = 16

// examine implements "troupe doctor". It collects and prints the findings of the members of all
// zones, sending each request through the node given by -node. That node is also examined if it
// isn't a member.
func examine(c *call, _ []string) error {
	only := c.member
	c.member = ""
	m, _, err := read[adminapi.Members](c, "/cluster/members")
	if err != nil {
		return err
	}
	var nodes []string
	members := append(m.Members, adminapi.Member{Node: m.SelfNode})
	for _, z := range m.OtherZones {
		members = append(members, z.Members...)
	}
	for _, x := range members {
		if node := address(x.Node); (only == "" || only == node) && !slices.Contains(nodes, node) {
			nodes = append(nodes, node)
		}
	}
	if nodes == nil {
		return fmt.Errorf("%s is no member", only)
	}
	all := make([]examination, len(nodes))
	var asking sync.WaitGroup
	slots := make(chan struct{}, examinedAtOnce)
	for i, node := range nodes {
		slots <- struct{}{}
		asking.Go(func() { all[i] = c.examine(node); <-slots })
	}
	asking.Wait()
	found := diagnoses(all)
	if c.json {
		err = c.printValue(all)
	} else {
		err = tabulate(all, found).print(c.out)
	}
	switch {
	case err != nil:
		return err
	case len(found) > 0:
		return unhealthy("the doctor has findings")
	case !allExamined(all):
		return unhealthy("not all nodes were examined")
	}
	return nil
}

func allExamined(all []examination) bool {
	return !slices.ContainsFunc(all, func(e examination) bool { return e.Error != "" })
}

func (c *call) examine(node string) examination {
	got, _, err := read[adminapi.Findings](c, "/api/v1/doctor?"+url.Values{"node": {node}}.Encode())
	if err != nil {
		return examination{node, []adminapi.Finding{}, err.Error()}
	}
	return examination{node, got.Findings, ""}
}

// diagnoses merges equal findings of different nodes, keeping the earliest start time. It sorts
// critical findings first. Within a severity, current problems precede findings about settings.
func diagnoses(all []examination) (found []diagnosis) {
	for _, e := range all {
		for _, f := range e.Findings {
			i := slices.IndexFunc(found, func(d diagnosis) bool { return d.Rule == f.Rule && d.Problem == f.Problem })
			if i < 0 {
				i, found = len(found), append(found, diagnosis{Finding: f})
			}
			if !f.Since.IsZero() && f.Since.Before(found[i].Since) {
				found[i].Since = f.Since
			}
			found[i].nodes = append(found[i].nodes, e.Node)
		}
	}
	slices.SortStableFunc(found, func(a, b diagnosis) int {
		return cmp.Or(strings.Compare(severity(b.Finding), severity(a.Finding)), strings.Compare(yes(a.Setting), yes(b.Setting)))
	})
	return found
}

func severity(f adminapi.Finding) string {
	if f.Critical {
		return "critical"
	}
	return ""
}

func tabulate(all []examination, found []diagnosis) *table {
	t := &table{}
	for _, d := range found {
		where := strings.Join(d.nodes, ", ")
		if len(d.nodes) == len(all) && len(all) > 1 {
			where = "all nodes"
		}
		if !d.Setting && !d.Since.IsZero() {
			where += ", since " + d.Since.Format(time.RFC3339)
		}
		t.add(strings.TrimSpace(d.Rule+" "+severity(d.Finding)) + ", " + where)
		t.add("  " + d.Problem)
		t.add("  → " + d.Cure)
	}
	for _, e := range all {
		if e.Error != "" {
			t.add(e.Node + " was not examined: " + e.Error)
		}
	}
	if len(found) == 0 && allExamined(all) {
		t.add("nothing to change")
	}
	return t
}
