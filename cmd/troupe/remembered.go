package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"

	"github.com/troupe-go/troupe/internal/ops/adminapi"
)

// remembered is one node's comparison of its running entities with the store of remembered
// entities, or the error that prevented the comparison.
type remembered struct {
	adminapi.Remembered
	Error string `json:"error,omitempty"`
}

func (r remembered) differences() int { return r.Missing.Total + r.Surplus.Total }

func shardVerify(c *call, args []string) error {
	differences, err := c.compare(http.MethodGet, args[0], nil)
	if differences > 0 {
		return failedCheck(err, "the store lacks entities or has too many: troupe shard rebuild %s writes it again", args[0])
	}
	return err
}

func shardRebuild(c *call, args []string) error {
	if !c.yes {
		return usage("the store would forget all entities of %s that don't run now; troupe shard verify %s lists them. If you mean it, add -yes", args[0], args[0])
	}
	_, err := c.compare(http.MethodPut, args[0], url.Values{"operation": {"Rebuild"}})
	return err
}

// compare asks each host of the named entity type to compare its running entities with the store of
// remembered entities, and prints the results. method and form can also request a rebuild of the
// store. compare returns the number of differences, and an error if a node didn't answer.
func (c *call) compare(method, name string, form url.Values) (differences int, err error) {
	only := c.member
	c.member = ""
	all, _, err := read[adminapi.Allocation](c, "/api/v1/shards/"+url.PathEscape(name))
	if err != nil {
		return 0, err
	}
	answers, failed := []remembered{}, 0
	for _, h := range all.Nodes {
		if only != "" && only != h.Node || len(h.Shards) == 0 {
			continue
		}
		r := c.compareOn(h.Node, method, name, form)
		if r.Error != "" {
			failed++
		}
		differences += r.differences()
		answers = append(answers, r)
	}
	switch {
	case len(answers) == 0 && only != "":
		return 0, fmt.Errorf("%s hosts no shards of %s", only, name)
	case failed > 0 && failed == len(answers):
		return 0, fmt.Errorf("%s: %s", answers[0].Node, answers[0].Error)
	case c.json:
		err = c.printValue(answers)
	default:
		err = c.print(tableOf(answers))
	}
	if err == nil && failed > 0 {
		err = fmt.Errorf("%d of %d nodes gave no answer", failed, len(answers))
	}
	return differences, err
}

func (c *call) compareOn(node, method, name string, form url.Values) (r remembered) {
	path := "/api/v1/remembered/" + url.PathEscape(name) + "?" + url.Values{"node": {node}}.Encode()
	body, err := c.ask(method, path, form)
	if err == nil {
		err = json.Unmarshal(body, &r)
	}
	if err != nil {
		none := adminapi.IDSample{IDs: []string{}}
		return remembered{adminapi.Remembered{Type: name, Node: node, Missing: none, Surplus: none}, err.Error()}
	}
	return r
}

// tableOf returns a table with a summary row for each node, followed by the ids of the entities
// that run without being in the store of remembered entities, or the reverse.
func tableOf(answers []remembered) *table {
	t := &table{}
	t.add("NODE", "REMEMBERED", "MISSING", "SURPLUS", "")
	for _, r := range answers {
		switch {
		case r.Error != "":
			t.add(r.Node, "", "", "", r.Error)
		case r.Rebuilt && r.differences() > 0:
			t.add(r.Node, r.Entities, r.Missing.Total, r.Surplus.Total, "rebuilt")
		default:
			t.add(r.Node, r.Entities, r.Missing.Total, r.Surplus.Total)
		}
	}
	for _, r := range answers {
		t.addIDs(r.Missing, "runs, and wasn't in the store")
		t.addIDs(r.Surplus, "was in the store, and doesn't run")
	}
	return t
}

func (t *table) addIDs(all adminapi.IDSample, what string) {
	for _, id := range all.IDs {
		t.add(id + ": " + what)
	}
	if more := all.Total - len(all.IDs); more > 0 {
		t.add(fmt.Sprintf("and %d more: %s", more, what))
	}
}
