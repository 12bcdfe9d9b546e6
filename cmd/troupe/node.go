package main

import (
	"cmp"
	"encoding/json"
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

func deadLetters(c *call, _ []string) error {
	path := "/api/v1/dead-letters?" + url.Values{"limit": {strconv.Itoa(c.limit)}}.Encode()
	if c.follow {
		return c.followDeadLetters(path)
	}
	all, body, err := read[adminapi.DeadLetters](c, path)
	if err != nil {
		return err
	}
	if c.json {
		return c.printBody(body)
	}
	var counts, latest table
	if c.output == "name" {
		for _, l := range all.Letters {
			latest.name(l.To)
		}
		return c.print(&latest)
	}
	counts.add("REASON", "COUNT", "MEANING")
	var total uint64
	for _, name := range slices.Sorted(maps.Keys(all.Counts)) {
		reason := adminapi.ReasonNamed(name)
		counts.add(name, all.Counts[name], reason.Meaning)
		counts.add("", "", reason.Advice)
		for _, node := range slices.Sorted(maps.Keys(all.Towards[name])) {
			counts.add("", "", fmt.Sprintf("%d of them were meant for %s.", all.Towards[name][node], node))
		}
		total += all.Counts[name]
	}
	if err := counts.print(c.out); err != nil || len(all.Letters) == 0 {
		return err
	}
	latest.add("")
	latest.add("TIME", "REASON", "MESSAGE", "TO", "FROM", "FAILED NODE")
	for _, l := range all.Letters {
		latest.add(l.Time.Format(time.RFC3339), l.Reason, l.Message, cmp.Or(l.ToDescription, l.To), cmp.Or(l.FromDescription, l.From), l.FailedNode)
	}
	if listed := uint64(len(all.Letters)); listed < total {
		latest.add(fmt.Sprintf("This is a sample: %d of %d dead letters. Most of those of Troupe's own protocols aren't listed.", listed, total))
	}
	return latest.print(c.out)
}

// followDeadLetters prints the latest dead letters, oldest first. It then polls for new ones until
// a request fails.
func (c *call) followDeadLetters(path string) error {
	for last := (time.Time{}); ; time.Sleep(c.every) {
		all, _, err := read[adminapi.DeadLetters](c, path)
		if err != nil {
			return err
		}
		for _, l := range slices.Backward(all.Letters) {
			if !l.Time.After(last) {
				continue
			}
			last = l.Time
			printed := struct {
				adminapi.DeadLetter
				From string `json:"from"` // sender of the message; printed even if it is empty
			}{l, l.From}
			if err := c.printLine(printed, l.Time, l.Reason, l.Message, "to", cmp.Or(l.ToDescription, l.To)); err != nil {
				return err
			}
		}
	}
}

// onlyOneNode follows a list that could be taken for that of the whole cluster.
const onlyOneNode = "This covers one node. To ask another, add -member ADDRESS."

func askCycles(c *call, _ []string) error {
	return show(c, "/api/v1/ask-cycles", func(all adminapi.AskCycles, t *table) {
		t.add("TIME", "EACH ASKS THE NEXT")
		for _, x := range all.AskCycles {
			t.add(x.Time.Format(time.RFC3339), x.Way)
		}
		t.add(onlyOneNode)
	})
}

// slowTurns lists the actor turns that took too long, and prints the most recent stack trace that
// was captured for one of them.
func slowTurns(c *call, _ []string) error {
	all, body, err := read[adminapi.SlowTurns](c, "/api/v1/slow-turns")
	if err != nil {
		return err
	}
	if c.json {
		return c.printBody(body)
	}
	var t table
	t.add("TIME", "NOTICED AFTER", "ACTOR", "MESSAGE")
	for _, x := range all.SlowTurns {
		t.add(x.Time.Format(time.RFC3339), x.For, x.Actor, x.Message)
		t.name(x.Actor)
	}
	t.add(onlyOneNode)
	latest := slices.IndexFunc(all.SlowTurns, func(x adminapi.SlowTurn) bool { return x.Stack != "" })
	if err := c.print(&t); err != nil || latest < 0 || c.output == "name" {
		return err
	}
	stack := table{lines: []string{"", line([]any{all.SlowTurns[latest].Actor}) + " was here:"}}
	for text := range strings.Lines(all.SlowTurns[latest].Stack) {
		stack.add(strings.ReplaceAll(strings.TrimRight(text, "\n"), "\t", "    "))
	}
	return stack.print(c.out)
}

func associations(c *call, _ []string) error {
	return show(c, "/api/v1/associations", func(all adminapi.Associations, t *table) {
		t.add("NODE", "SENT", "RECEIVED", "QUEUED BYTES", "DROPPED", "RECONNECTS", "FAILED")
		t.more("SENT BYTES", "RECEIVED BYTES", "UNACKNOWLEDGED", "LOST")
		for _, a := range all.Associations {
			dropped := uint64(0)
			for _, n := range a.Dropped {
				dropped += n
			}
			t.add(a.Node, a.Sent, a.Received, a.QueuedBytes, dropped, a.Reconnects, a.Failed)
			t.more(a.SentBytes, a.ReceivedBytes, a.Unacknowledged, a.Lost)
		}
	})
}

func configuration(c *call, args []string) error {
	all, _, err := read[adminapi.Settings](c, "/api/v1/config")
	if err != nil {
		return err
	}
	return printPairs(c, all.Settings, args)
}

func metrics(c *call, args []string) error {
	path := "/metrics"
	if c.member != "" {
		path = "/api/v1/metrics"
	}
	text, err := c.ask(http.MethodGet, path, nil)
	if err != nil {
		return err
	}
	all := map[string]any{}
	// Histogram buckets would fill the screen, so a table shows them only if the prefix contains
	// "_bucket".
	buckets := c.json || len(args) > 0 && strings.Contains(args[0], "_bucket")
	for line := range strings.Lines(string(text)) {
		if !buckets && strings.Contains(line, "_bucket{") {
			continue
		}
		line = strings.TrimSpace(line)
		if at := strings.LastIndexByte(line, ' '); at > 0 && line[0] != '#' {
			name, value := line[:at], line[at+1:]
			all[name] = value
			if json.Valid([]byte(value)) { // NaN isn't a number in JSON
				all[name] = json.Number(value)
			}
		}
	}
	return printPairs(c, all, args)
}

// printPairs prints the entries of all, sorted by name. If prefix isn't empty, it first deletes the
// entries whose names don't begin with prefix[0].
func printPairs[V any](c *call, all map[string]V, prefix []string) error {
	if len(prefix) > 0 {
		maps.DeleteFunc(all, func(name string, _ V) bool { return !strings.HasPrefix(name, prefix[0]) })
	}
	if c.json {
		return c.printValue(all)
	}
	var t table
	for _, name := range slices.Sorted(maps.Keys(all)) {
		t.add(name, all[name])
	}
	return c.print(&t)
}
