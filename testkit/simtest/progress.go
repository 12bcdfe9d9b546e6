package simtest

import (
	"fmt"
	"io"
	"strings"
	"sync"
	"time"
)

// progressEvery is the real time between two lines about the progress of a test.
const progressEvery = 10 * time.Second

// progress periodically prints how far a long test has advanced. It bypasses the test's log, which
// appears only at the end. Its methods do nothing on a nil receiver.
type progress struct {
	name  string
	out   io.Writer
	every time.Duration

	mu          sync.Mutex
	began, last time.Time
	done, total int
	phase       string // if set, status text to print instead of the seed count
}

func newProgress(name string, out io.Writer) *progress {
	return &progress{name: name, out: out, every: progressEvery, began: time.Now(), last: time.Now(), total: 1}
}

// update calls change with p.mu held. If p.every has passed since the last progress line, it prints
// a new one, with detail appended to the seed count.
func (p *progress) update(change func(), detail string) {
	if p == nil {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	change()
	if time.Since(p.last) < p.every {
		return
	}
	p.last = time.Now()
	state, took := p.phase, time.Since(p.began)
	if state == "" {
		state = fmt.Sprintf("%d of %d seeds in %v", p.done, p.total, took.Round(time.Second))
		if p.done > 0 {
			state += fmt.Sprintf(", about %v left", (took / time.Duration(p.done) * time.Duration(p.total-p.done)).Round(time.Second))
		}
		state += detail
	}
	fmt.Fprintf(p.out, "%s: %s\n", p.name, state)
}

func (p *progress) expect(seeds int) { p.update(func() { p.total = seeds }, "") }

func (p *progress) running(seed uint64, at time.Duration) {
	p.update(func() {}, fmt.Sprintf("; seed %d is at %v of virtual time", seed, at.Round(time.Second)))
}

// ended counts a finished seed. If the seed hung, ended prints that immediately, because the full
// report appears only after all other seeds have run.
func (p *progress) ended(o *outcome) {
	p.update(func() {
		p.done++
		if o.hang != "" && p.done < p.total {
			first, _, _ := strings.Cut(o.hang, "\n")
			fmt.Fprintf(p.out, "%s: seed %d %s\n", p.name, o.seed, first)
		}
	}, "")
}

func (p *progress) shrinking(seed uint64, events int) {
	p.update(func() { p.phase = fmt.Sprintf("seed %d fails; shrinking it, %d events are left", seed, events) }, "")
}
