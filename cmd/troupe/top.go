package main

import (
	"cmp"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/troupe-go/troupe/internal/ops/adminapi"
)

// sample holds the data that "troupe top" fetches for one refresh.
type sample struct {
	members adminapi.Members
	nodes   adminapi.Nodes[*adminapi.Figures]
	of      string // address of the member whose entity types and actors are shown
	sort    string
	types   adminapi.Regions
	actors  adminapi.Actors
	err     error // error that prevented fetching the complete sample
}

// sampledActors is the number of actors that "troupe top" fetches at each refresh. To find the
// currently busiest actors, it considers only this many actors with the highest message totals.
const sampledActors = 1000

// sample fetches the data for one refresh of "troupe top". The parameter of is the address of the
// member whose entity types and actors are fetched; if it is empty, the node given by -node is
// used.
func (c *call) sample(sort, of string) (s sample) {
	s.of, s.sort = of, sort
	s.members, _, s.err = read[adminapi.Members](c, "/cluster/members")
	if s.err != nil {
		return s
	}
	about := url.Values{"node": {cmp.Or(of, address(s.members.SelfNode))}}
	s.of = about.Get("node")
	s.nodes, _, s.err = read[adminapi.Nodes[*adminapi.Figures]](c, "/api/v1/nodes")
	if s.err != nil {
		return s
	}
	s.types, _, s.err = read[adminapi.Regions](c, "/api/v1/shards?"+about.Encode())
	if s.err != nil {
		return s
	}
	about["sort"], about["limit"] = []string{sort}, []string{strconv.Itoa(sampledActors)}
	s.actors, _, s.err = read[adminapi.Actors](c, "/api/v1/actors?"+about.Encode())
	return s
}

// page is the data that "troupe top" displays: the current sample, and the previous sample for
// computing rates.
type page struct{ now, before sample }

// next makes s the current sample. If fetching s failed, next keeps the old data and records only
// the error.
func (p *page) next(s sample) {
	if s.err != nil {
		p.now.err = s.err
		return
	}
	p.before, p.now = p.now, s
}

// rate formats the growth per second of a counter that rose from before to now in the time passed.
// It returns "" if no rate can be computed.
func rate(now, before uint64, passed time.Duration) string {
	if passed <= 0 || now < before { // there is no previous sample, or the node has restarted
		return ""
	}
	return strconv.FormatFloat(float64(now-before)/passed.Seconds(), 'f', 1, 64)
}

// figuresBefore returns the statistics of node in the previous sample, or the zero value if there
// are none.
func (p *page) figuresBefore(node string) adminapi.Figures {
	for _, n := range p.before.nodes.Nodes {
		if n.Node == node && n.Figures != nil {
			return *n.Figures
		}
	}
	return adminapi.Figures{}
}

// headline returns a one-line summary of the cluster's health.
func (p *page) headline() string {
	if p.now.err != nil {
		return printable(p.now.err.Error())
	}
	text := fmt.Sprintf("%d members", len(p.now.members.Members))
	if len(p.now.members.Members) == 1 {
		text = "1 member"
	}
	if gone := len(p.now.members.Unreachable); gone > 0 {
		text += fmt.Sprintf(", %d unreachable", gone)
	}
	text += ", leader " + cmp.Or(address(p.now.members.Leader), "none")
	var all []examination
	for _, n := range p.now.nodes.Nodes {
		if n.Figures != nil {
			all = append(all, examination{Node: n.Node, Findings: slices.DeleteFunc(slices.Clone(n.Figures.Findings), func(f adminapi.Finding) bool { return f.Setting })})
		}
	}
	if found := diagnoses(all); len(found) > 0 {
		text += fmt.Sprintf("; %s on %s: %s", cmp.Or(severity(found[0].Finding), "warning"), found[0].nodes[0], found[0].Problem)
	}
	return printable(text)
}

// programEntities returns the number of entities on a node, without those that Troupe runs for its
// own purposes.
func programEntities(node adminapi.Figures) int {
	entities := node.Entities
	for _, x := range node.Types {
		if x.BuiltIn {
			entities -= x.Entities
		}
	}
	return entities
}

func (p *page) nodes() (t table) {
	t.add("NODE", "CPU", "HEAP", "MAILBOXES", "ENTITIES", "WAITING", "RECEIVED/S", "DEAD LETTERS", "LOST/S")
	var failed []string
	for _, n := range p.now.nodes.Nodes {
		if n.Figures == nil {
			failed = append(failed, n.Error)
			continue
		}
		now, before, cpu := *n.Figures, p.figuresBefore(n.Node), ""
		if now.CPU != nil {
			cpu = fmt.Sprintf("%.0f%%", *now.CPU*100)
		}
		var passed time.Duration
		if !before.Time.IsZero() {
			passed = now.Time.Sub(before.Time)
		}
		t.add(n.Node, cpu, size(now.HeapBytes), size(uint64(max(now.MailboxBytes, 0))), programEntities(now),
			now.MailboxMessages+now.Waiting, rate(now.Received, before.Received, passed), now.DeadLetters, rate(now.DeadLetters, before.DeadLetters, passed))
	}
	for _, why := range failed { // add errors last, because a one-cell row breaks the column alignment
		t.add(why)
	}
	return t
}

// types lists the program's entity types, followed by Troupe's own. That order makes a small
// screen drop Troupe's own first.
func (p *page) types() (t table) {
	t.add("ON "+p.now.of, "SHARDS", "ENTITIES", "WAITING")
	for _, x := range p.now.types.Types {
		if !x.BuiltIn {
			t.add(x.Type, x.Shards, x.Entities, x.Waiting)
		}
	}
	for _, x := range p.now.types.Types {
		if x.BuiltIn {
			t.add(x.Type+" (Troupe's own)", x.Shards, x.Entities, x.Waiting)
		}
	}
	return t
}

// handled is an actor with the number of messages that it has handled since the previous sample.
type handled struct {
	adminapi.Actor
	since uint64
	known bool // whether the actor was also in the previous sample
}

// busy returns the sampled actors in display order, each with the number of messages that it has
// handled since the previous sample.
func (p *page) busy() (all []handled) {
	before := map[string]uint64{}
	if p.before.of == p.now.of {
		for _, a := range p.before.actors.Actors {
			before[a.Path] = a.Processed
		}
	}
	for _, a := range p.now.actors.Actors {
		was, known := before[a.Path]
		known = known && was <= a.Processed // a lower count means a new actor at the same path
		h := handled{Actor: a, known: known}
		if known {
			h.since = a.Processed - was
		}
		all = append(all, h)
	}
	if p.now.sort == "processed" {
		slices.SortStableFunc(all, func(a, b handled) int { return cmp.Compare(b.since, a.since) })
	}
	return all
}

func (p *page) actors(limit int) (t table) {
	passed := p.figuresBefore(p.now.of).Time
	span := time.Duration(0)
	for _, n := range p.now.nodes.Nodes {
		if n.Node == p.now.of && n.Figures != nil && !passed.IsZero() {
			span = n.Figures.Time.Sub(passed)
		}
	}
	t.add("WAITING", "OLDEST", "BUSY", "HANDLED/S", "HANDLED", "RESTARTS", "ACTOR, "+orders[p.now.sort]+" first")
	all := p.busy()
	for _, a := range all[:min(limit, len(all))] {
		each := ""
		if a.known {
			each = rate(a.since, 0, span)
		}
		t.add(a.Waiting, seconds(a.OldestSeconds), yes(a.Busy), each, a.Processed, a.Restarts, a.Path)
	}
	return t
}

// text renders p as lines for a screen of the given height. The tables of nodes and of entity types
// each get up to a quarter of the height, and the actors fill the rest.
func (p *page) text(height int) (lines []string) {
	lines = append(lines, p.headline(), "")
	share := max(height/4, 3)
	for _, t := range []table{p.nodes(), p.types()} {
		lines = append(append(lines, cut(t.text(), share)...), "")
	}
	rest := p.actors(max(height-len(lines)-1, 1))
	return append(lines, rest.text()...)
}

// orders maps each value of -sort to the phrase that describes that order in the header of the
// actor table.
var orders = map[string]string{
	"waiting": "the fullest mailbox", "oldest": "the oldest message", "processed": "the busiest", "restarts": "the most restarts",
}

// cut truncates the list lines to the length most. If it drops any lines, the last line of the
// result states how many.
func cut(lines []string, most int) []string {
	if len(lines) <= most {
		return lines
	}
	return append(lines[:most-1:most-1], fmt.Sprintf("and %d more", len(lines)-most+1))
}

func size(bytes uint64) string {
	units := []string{"B", "KiB", "MiB", "GiB"}
	value, unit := float64(bytes), 0
	for value >= 1024 && unit < len(units)-1 {
		value, unit = value/1024, unit+1
	}
	return strings.TrimSuffix(strconv.FormatFloat(value, 'f', 1, 64), ".0") + units[unit]
}

// top shows the nodes and the busiest actors of one node. On a terminal, it refreshes the display
// until the user quits. Otherwise it prints one page.
func top(c *call, _ []string) error {
	if orders[c.sort] == "" {
		return usage("-sort is %q: choose waiting, oldest, processed or restarts", c.sort)
	}
	if c.every < minEvery {
		return usage("-every is %v: want at least %v", c.every, minEvery)
	}
	var p page
	of := c.member
	c.member = "" // -member applies only to the tables of entity types and actors
	p.next(c.sample(c.sort, of))
	if p.now.err != nil {
		return p.now.err
	}
	if s := openScreen(c.out); s != nil {
		return live(c, s, &p)
	}
	time.Sleep(c.every) // rates need two samples
	p.next(c.sample(c.sort, of))
	if p.now.err != nil {
		return p.now.err
	}
	_, err := fmt.Fprintln(c.out, strings.Join(p.text(sampledActors), "\n"))
	return err
}
