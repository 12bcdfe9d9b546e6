package simtest

import (
	"cmp"
	"fmt"
	"math/bits"
	"strings"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/troupe-go/troupe/actor"
)

// traceMax is the number of events that a failing seed can print.
const traceMax = 400

// record is one event in the trace. It has no pointers, so that records of two runs can be
// compared.
type record struct {
	at      int64
	node    string
	process uint64 // UID of the process; hashed instead of the node's name
	label   string
	arg     uint64
	seq     uint64
	kind    kind
}

func (r record) String() string {
	node := r.node
	node = cmp.Or(node, "-")
	return fmt.Sprintf("%14.6f  %-8s %-7s %s %#x (event %d)",
		time.Duration(r.at).Seconds(), node, r.kind, r.label, r.arg, r.seq)
}

// trace holds a running hash of all events of a run, and the most recent events in full.
type trace struct {
	hash  uint64
	count uint64
	ring  [traceMax]record
	tasks [traceMax]actor.Task // task of each recent event, kept to look up its name later
	// keep makes the trace store every event. It is set for the first of two runs that check
	// determinism; the second run receives those events as follow, and compares its own with them.
	keep   bool
	all    []record
	follow []record
	differ string
}

// add adds an event. The hash leaves out the name of a task, which is expensive to make
// and not needed to tell runs apart.
func (t *trace) add(r record, task actor.Task) {
	t.ring[t.count%traceMax], t.tasks[t.count%traceMax] = r, task
	h := t.hash
	h = mix(h^uint64(r.at), uint64(r.kind)+0x9e3779b97f4a7c15)
	h = mix(h^r.arg, r.seq+0xbf58476d1ce4e5b9)
	h = mix(h^r.process, 0x94d049bb133111eb)
	if r.label != "" {
		h = mix(h^xxhash.Sum64String(r.label), 0xd6e8feb86659fd93)
	}
	t.hash = h
	if task != nil && (t.keep || t.follow != nil) {
		r.label = taskName(task)
		t.ring[t.count%traceMax] = r
	}
	if t.keep {
		t.all = append(t.all, r)
	}
	if t.follow != nil && t.differ == "" {
		t.compare(r)
	}
	t.count++
}

// compare checks r against the event at the same position in the first run of this seed. If the two
// differ, or the first run had already ended, it describes the difference in t.differ.
func (t *trace) compare(r record) {
	if t.count >= uint64(len(t.follow)) {
		t.differ = fmt.Sprintf("event %d: the first run had ended, the second goes on with\n  %v", t.count, r)
		return
	}
	if first := t.follow[t.count]; first != r {
		t.differ = fmt.Sprintf("event %d:\n  first run  %v\n  second run %v\nbefore it:\n%s", t.count, first, r, t.tail(12))
	}
}

func mix(a, b uint64) uint64 {
	hi, lo := bits.Mul64(a, b)
	return hi ^ lo
}

func taskName(t actor.Task) string {
	if s, ok := t.(fmt.Stringer); ok {
		return s.String()
	}
	return "task"
}

// tail returns the last n events of the trace as text, one per line, oldest first.
func (t *trace) tail(n int) string {
	var b strings.Builder
	n = min(n, traceMax, int(t.count))
	for i := t.count - uint64(n); i < t.count; i++ {
		r := t.ring[i%traceMax]
		if task := t.tasks[i%traceMax]; task != nil {
			r.label = taskName(task)
		}
		b.WriteString(r.String())
		b.WriteByte('\n')
	}
	return b.String()
}

// logs keeps the last log lines of all nodes.
type logs struct {
	lines []string
	next  int
}

const maxLogs = 300

func (l *logs) add(line string) {
	if len(l.lines) < maxLogs {
		l.lines = append(l.lines, line)
		return
	}
	l.lines[l.next] = line
	l.next = (l.next + 1) % maxLogs
}

func (l *logs) String() string {
	return strings.Join(l.lines[l.next:], "") + strings.Join(l.lines[:l.next], "")
}
