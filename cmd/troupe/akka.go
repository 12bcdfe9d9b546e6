package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/troupe-go/troupe/internal/ops/adminapi"
)

// This file implements the commands of Akka's akka-cluster script. The queries among them print a
// bare value, unless -json or -o selects a format.

// aliases maps commands of Akka's akka-cluster script to their names in this program.
var aliases = map[string]string{
	"join": "cluster join", "leave": "cluster leave", "down": "cluster down",
	"members": "cluster members", "cluster-status": "cluster status",
}

// expandAlias replaces an alias by the name of its command.
func expandAlias(words []string) []string {
	if len(words) > 0 && aliases[words[0]] != "" {
		return append(strings.Fields(aliases[words[0]]), words[1:]...)
	}
	return words
}

// printMembership returns a command that fetches the cluster's membership and prints the value that
// the given function extracts from it.
func printMembership(of func(m adminapi.Members) any) func(*call, []string) error {
	return func(c *call, _ []string) error {
		m, _, err := read[adminapi.Members](c, "/cluster/members")
		if err != nil {
			return err
		}
		value := of(m)
		if c.json {
			return c.printValue(value)
		}
		_, err = fmt.Fprintln(c.out, printable(fmt.Sprint(value)))
		return err
	}
}

// selfStatus returns the status of the node that was queried, or "Removed" if that node isn't a
// member.
func selfStatus(m adminapi.Members) string {
	if i := slices.IndexFunc(m.Members, func(x adminapi.Member) bool { return x.Node == m.SelfNode }); i >= 0 {
		return m.Members[i].Status
	}
	return "Removed"
}

func memberStatus(m adminapi.Members) any { return selfStatus(m) }
func leader(m adminapi.Members) any       { return m.Leader }
func isSingleton(m adminapi.Members) any  { return len(m.Members) == 1 }
func isAvailable(m adminapi.Members) any  { return selfStatus(m) == "Up" || selfStatus(m) == "WeaklyUp" }

func unreachableNodes(m adminapi.Members) any {
	all := []string{}
	for _, u := range m.Unreachable {
		all = append(all, u.Node)
	}
	return strings.Join(all, ",")
}

func memberNodes(m adminapi.Members) any {
	var all []string
	for _, x := range m.Members {
		all = append(all, x.Node)
	}
	return strings.Join(all, ",")
}

// akkaStatus is the JSON output of the command cluster-status, in Akka's format.
type (
	akkaStatus struct {
		Self        string            `json:"self-address"`
		Members     []akkaMember      `json:"members"`
		Unreachable []akkaUnreachable `json:"unreachable"`
	}
	akkaMember struct {
		Address string   `json:"address"`
		Status  string   `json:"status"`
		Roles   []string `json:"roles"`
	}
	akkaUnreachable struct {
		Node       string   `json:"node"`
		ObservedBy []string `json:"observed-by"`
	}
)

func akkaStatusOf(m adminapi.Members) akkaStatus {
	s := akkaStatus{m.SelfNode, []akkaMember{}, []akkaUnreachable{}}
	for _, x := range m.Members {
		s.Members = append(s.Members, akkaMember{x.Node, x.Status, x.Roles})
	}
	for _, u := range m.Unreachable {
		s.Unreachable = append(s.Unreachable, akkaUnreachable(u))
	}
	return s
}
