package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/troupe-go/troupe/internal/ops/adminapi"
)

// address returns the host:port in a node's name, dropping any prefix such as "troupe://shop@".
func address(node string) string {
	return node[strings.IndexByte(node, '@')+1:]
}

func addresses(nodes []string) string {
	var all []string
	for _, n := range nodes {
		all = append(all, address(n))
	}
	return strings.Join(all, ", ")
}

// statusBody is the output of "troupe cluster status -json".
type statusBody struct {
	Node        string                 `json:"node"`
	Members     int                    `json:"members"`
	ByStatus    map[string]int         `json:"byStatus"`
	Leader      string                 `json:"leader"`
	Oldest      string                 `json:"oldest"`
	Unreachable []adminapi.Unreachable `json:"unreachable"`
}

func clusterStatus(c *call, _ []string) error {
	m, _, err := read[adminapi.Members](c, "/cluster/members")
	if err != nil {
		return err
	}
	s := statusBody{m.SelfNode, len(m.Members), map[string]int{}, m.Leader, m.Oldest, m.Unreachable}
	for _, x := range m.Members {
		s.ByStatus[x.Status]++
	}
	switch {
	case c.asAkka:
		err = c.printValue(akkaStatusOf(m))
	case c.json:
		err = c.printValue(s)
	default:
		var t table
		t.add("node", address(s.Node))
		var counts []string
		for _, status := range slices.Sorted(maps.Keys(s.ByStatus)) {
			counts = append(counts, fmt.Sprint(s.ByStatus[status], " ", status))
		}
		t.add("members", strings.Join(counts, ", "))
		t.add("leader", address(s.Leader))
		t.add("oldest", address(s.Oldest))
		for _, u := range s.Unreachable {
			t.add("unreachable", address(u.Node)+" from "+addresses(u.ObservedBy))
		}
		err = c.print(&t)
	}
	switch {
	case err != nil:
		return err
	case s.Members == 0:
		return unhealthy("the node is in no cluster")
	case len(s.Unreachable) > 0:
		return unhealthy("%d of %d members are unreachable", len(s.Unreachable), s.Members)
	}
	return nil
}

func clusterMembers(c *call, args []string) error {
	if c.asAkka {
		return printMembership(memberNodes)(c, args)
	}
	return show(c, "/cluster/members", func(m adminapi.Members, t *table) {
		t.add("NODE", "STATUS", "ROLES", "UID", "")
		for _, x := range m.Members {
			var notes []string
			for _, special := range []struct{ node, note string }{{m.SelfNode, "self"}, {m.Leader, "leader"}, {m.Oldest, "oldest"}} {
				if x.Node == special.node {
					notes = append(notes, special.note)
				}
			}
			for _, u := range m.Unreachable {
				if x.Node == u.Node {
					notes = append(notes, "unreachable from "+addresses(u.ObservedBy))
				}
			}
			t.add(address(x.Node), x.Status, strings.Join(x.Roles, ","), x.NodeUID, strings.Join(notes, ", "))
		}
		for _, z := range m.OtherZones {
			note := "zone " + z.Zone
			if z.Unreachable {
				note += ", unreachable"
			}
			for _, x := range z.Members {
				t.add(address(x.Node), x.Status, strings.Join(x.Roles, ","), x.NodeUID, note)
			}
		}
	})
}

func clusterJoin(c *call, args []string) error {
	return change(c, http.MethodPost, "/cluster/members", url.Values{"address": args})
}

func clusterLeave(c *call, args []string) error {
	if !c.yes {
		return usage("%s would hand over its shards and singletons, leave and stop. If you mean it, add -yes", args[0])
	}
	return change(c, http.MethodDelete, "/cluster/members/"+url.PathEscape(args[0]), nil)
}

func clusterDown(c *call, args []string) error {
	if !c.yes {
		return usage("everything on %s would start again on other nodes. If its process still runs but can't be reached, the same actors also keep running there for a while. If you know that it is dead, add -yes", args[0])
	}
	return change(c, http.MethodPut, "/cluster/members/"+url.PathEscape(args[0]), url.Values{"operation": {"Down"}})
}

func clusterDownUnreachable(c *call, _ []string) error {
	m, _, err := read[adminapi.Members](c, "/cluster/members")
	if err != nil {
		return err
	}
	var all []string
	for _, u := range m.Unreachable {
		all = append(all, u.Node)
	}
	if len(all) > 0 && !c.yes {
		return usage("everything on %s would start again on other nodes. If you know that these processes are dead, add -yes", addresses(all))
	}
	for _, u := range m.Unreachable {
		if err := clusterDown(c, []string{address(u.Node)}); err != nil {
			return err
		}
	}
	return nil
}

// clusterWait polls the node until at least args[0] members are Up and none is unreachable, or
// until the time set by -within has passed. It keeps polling after connection errors, because the
// node may still be starting.
func clusterWait(c *call, args []string) error {
	want, err := strconv.Atoi(args[0])
	if err != nil || want < 1 {
		return usage("%q: want a number of members", args[0])
	}
	for end := time.Now().Add(c.within); ; time.Sleep(time.Second / 2) {
		m, _, err := read[adminapi.Members](c, "/cluster/members")
		up := 0
		for _, x := range m.Members {
			if x.Status == "Up" {
				up++
			}
		}
		var e exit
		switch unanswered := errors.As(err, &e) && e.code == exitUnreachable; {
		case err == nil && up >= want && len(m.Unreachable) == 0:
			return nil
		case err != nil && (!unanswered || time.Now().After(end)):
			return err
		case time.Now().After(end):
			return unhealthy("after %v, %d members are up, and %d can't be reached", c.within, up, len(m.Unreachable))
		}
	}
}

func clusterPrepare(c *call, _ []string) error {
	if !c.yes {
		return usage("no node could join the cluster any more, until all have stopped. If you mean it, add -yes")
	}
	return change(c, http.MethodPut, "/cluster", url.Values{"operation": {"Prepare-for-full-shutdown"}})
}

func clusterForgetZone(c *call, args []string) error {
	if !c.yes {
		return usage("all members of zone %q would be permanently dead for the other zones. If you know that these processes have ended, add -yes", args[0])
	}
	return change(c, http.MethodPut, "/cluster", url.Values{"operation": {"Forget-zone"}, "zone": args})
}

// change sends a modifying request to the management API, and prints the message in the node's
// response.
func change(c *call, method, path string, form url.Values) error {
	body, err := c.ask(method, path, form)
	if err != nil {
		return err
	}
	if c.json {
		return c.printBody(body)
	}
	var done adminapi.Message
	if err := json.Unmarshal(body, &done); err != nil {
		return fmt.Errorf("%s gives an answer that this version doesn't understand: %w", c.base, err)
	}
	_, err = fmt.Fprintln(c.out, printable(done.Message))
	return err
}
