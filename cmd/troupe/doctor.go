package main

import (
	"cmp"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/troupe-go/troupe/internal/adminapi"
)

type (
	// examination has what the doctor found on one node.
	examination struct {
		Node     string             `json:"node"`
		Findings []adminapi.Finding `json:"findings"`
		Error    string             `json:"error,omitempty"` // why the node wasn't examined
	}
	// diagnosis is a finding with all nodes that have it.
	diagnosis struct {
		adminapi.Finding
		nodes []string
	}
)

// examine asks all nodes through the one that it is connected to.
func examine(c *call, _ []string) error {
	only := c.member
	c.member = ""
	m, _, err := read[adminapi.Members](c, "/cluster/members")
	if err != nil {
		return err
	}
	var all []examination
	for _, x := range m.Members {
		if only == "" || only == address(x.Node) {
			all = append(all, c.examine(address(x.Node)))
		}
	}
	if all == nil {
		return fmt.Errorf("%s is no member", cmp.Or(only, "the node"))
	}
	found := diagnoses(all)
	if c.json {
		err = c.printValue(all)
	} else {
		err = tabulate(all, found).print(c.out)
	}
	if err == nil && len(found) > 0 {
		err = unhealthy("the doctor has findings")
	}
	return err
}

func (c *call) examine(node string) examination {
	got, _, err := read[adminapi.Findings](c, "/api/v1/doctor?"+url.Values{"node": {node}}.Encode())
	if err != nil {
		return examination{node, []adminapi.Finding{}, err.Error()}
	}
	return examination{node, got.Findings, ""}
}

// diagnoses merges what several nodes have in common, critical findings first.
func diagnoses(all []examination) (found []diagnosis) {
	for _, e := range all {
		for _, f := range e.Findings {
			i := slices.IndexFunc(found, func(d diagnosis) bool { return d.Finding == f })
			if i < 0 {
				i, found = len(found), append(found, diagnosis{Finding: f})
			}
			found[i].nodes = append(found[i].nodes, e.Node)
		}
	}
	slices.SortStableFunc(found, func(a, b diagnosis) int { return strings.Compare(b.severity(), a.severity()) })
	return found
}

func (f diagnosis) severity() string {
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
		t.add(strings.TrimSpace(d.Rule+" "+d.severity()) + ", " + where)
		t.add("  " + d.Problem)
		t.add("  → " + d.Cure)
	}
	for _, e := range all {
		if e.Error != "" {
			t.add(e.Node + " was not examined: " + e.Error)
		}
	}
	if len(found) == 0 {
		t.add("nothing to change")
	}
	return t
}
