package simtest

import (
	"bytes"
	_ "embed"
	"errors"
	"fmt"
	"html/template"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

//go:embed page.html
var pageSource string

// The dimensions of the HTML failure report.
const (
	pageRows   = 400
	tailEvents = 60
	laneWidth  = 88 // width of a diagram column, in pixels
)

// page is the HTML form of a report: a space-time diagram in which time runs downwards, with one
// row for each entry. It needs no script and no other file.
type page struct {
	Test, Headline, Replay, Failure, Title string
	Remarks                                []string
	Width                                  int
	Lanes                                  []pageLane
	Rows                                   []pageRow
	Omitted                                int
	FailedAt                               string
	Swarm, Logs, Events                    string
}

type pageLane struct {
	Name, Label string
	X           int
	Down        bool
}

type pageRow struct {
	Class, Time, Place   string
	Text, Outcome, Alarm string
	Answered             string // formatted time at which the reply arrived
	Cut                  bool
	Lanes                []pageLane
	X                    int // x coordinate of the step's column; 0 if it has none
	Request, Answer      *pageArrow
}

// pageArrow is an arrow between two columns of the diagram. The arrow of a lost message stops short
// of its target.
type pageArrow struct {
	From, To int
	Lost     bool
}

// Back returns the x coordinate of the base of the arrowhead.
func (a *pageArrow) Back() int {
	if a.To > a.From {
		return a.To - 8
	}
	return a.To + 8
}

func newArrow(from, to int, lost bool) *pageArrow {
	if lost {
		to = from + (to-from)*6/10
	}
	return &pageArrow{From: from, To: to, Lost: lost}
}

// writePage writes r as an HTML file, and returns the file's URL, or an error text if writing
// failed. It returns "" if HTML reports are disabled.
func (s *scenario) writePage(r *report) string {
	if s.pages == "" {
		return ""
	}
	name := strings.Map(func(r rune) rune {
		if r < 128 && alphanumeric(r) {
			return r
		}
		return '_'
	}, clip(s.t.Name(), 80))
	path, err := newPage(s.t.Name(), r).write(s.pages, fmt.Sprintf("%s-seed%d-*.html", name, r.run.seed))
	if err != nil {
		return fmt.Sprintf("not written: %v; choose another folder with -sim.pages", err)
	}
	return "file://" + filepath.ToSlash(path)
}

func (p *page) write(dir, pattern string) (path string, err error) {
	var html bytes.Buffer
	t, err := template.New("page").Parse(pageSource)
	if err == nil {
		err = t.Execute(&html, p)
	}
	if err == nil {
		dir, err = filepath.Abs(dir)
	}
	if err == nil {
		err = os.MkdirAll(dir, 0o755)
	}
	if err != nil {
		return "", err
	}
	f, err := os.CreateTemp(dir, pattern)
	if err != nil {
		return "", err
	}
	_, err = f.Write(bytes.ToValidUTF8(html.Bytes(), []byte("\uFFFD")))
	return f.Name(), errors.Join(err, f.Close())
}

func newPage(test string, r *report) *page {
	w := r.run.w
	p := &page{Test: test, Headline: r.headline, Replay: r.replay, Failure: r.failure(), Title: r.story.title(), Remarks: r.remarks,
		FailedAt: seconds(r.run.v.at), Swarm: w.drawn.String(), Logs: w.logs.String(), Events: w.trace.tail(tailEvents)}
	var told []*entry
	told, p.Omitted = r.story.tell(pageRows)
	names := []string{columnClients}
	for _, n := range w.nodes {
		names = append(names, n.name)
	}
	names = append(names, columnDatabase)
	for _, s := range w.services {
		names = append(names, s.name)
	}
	for _, name := range names {
		if p.x(name) == 0 && slices.ContainsFunc(told, func(e *entry) bool { return e.column == name || e.peer == name }) {
			p.Lanes = append(p.Lanes, pageLane{Name: name, Label: clip(name, 11), X: p.Width + laneWidth/2})
			p.Width += laneWidth
		}
	}
	p.Width = max(p.Width, laneWidth)
	for _, e := range told {
		state := e
		if i := slices.Index(r.story.entries, e); e.topic <= topicRepair && i+1 < len(r.story.entries) {
			state = r.story.entries[i+1] // a fault is recorded before it takes effect
		}
		p.Rows = append(p.Rows, p.row(e, state))
	}
	return p
}

// x returns the x coordinate of the named column, or 0 if the diagram has no such column.
func (p *page) x(name string) int {
	for _, l := range p.Lanes {
		if l.Name == name {
			return l.X
		}
	}
	return 0
}

var topicClasses = [...]string{topicFault: "fault", topicRepair: "repair", topicNote: "note", topicRequest: "request", topicCall: "call",
	topicStored: "stored", topicMove: "move", topicRead: "detail", topicLog: "log", topicMessage: "detail", topicProtocol: "detail"}

func (p *page) row(e, state *entry) pageRow {
	r := pageRow{Class: topicClasses[e.topic], Time: seconds(e.at), Place: e.place(), Text: e.text + e.repetitions() + e.remark,
		Outcome: e.outcome, Alarm: e.alarm, Cut: state.cut, X: p.x(e.column)}
	for _, l := range p.Lanes {
		l.Down = slices.Contains(state.down, l.Name)
		r.Lanes = append(r.Lanes, l)
	}
	switch peer := p.x(e.peer); {
	case peer == 0:
	case e.topic == topicRead:
		r.Request = newArrow(peer, r.X, false)
	case e.topic == topicStored:
		r.Request = newArrow(r.X, peer, e.lost)
	default:
		r.Request = newArrow(r.X, peer, e.lost)
		if e.outcome != "" {
			r.Answer = newArrow(peer, r.X, e.until == 0)
		}
		if e.until > 0 {
			r.Answered = seconds(e.until)
		}
	}
	return r
}
