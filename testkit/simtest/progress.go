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

// progress tells how far a long run has got. It bypasses the test's log, which appears only at the end. Its
// methods do nothing for nil.
type progress struct {
	name  string
	out   io.Writer
	every time.Duration

	mu          sync.Mutex
	began, last time.Time
	done, total int
	phase       string // replaces the count of seeds
}

func newProgress(name string, out io.Writer) *progress {
	return &progress{name: name, out: out, every: progressEvery, began: time.Now(), last: time.Now(), total: 1}
}

// update calls change, and prints the state with the detail if a line is due.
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

// ended counts a seed. A hang is printed at once, because its report comes only after the other seeds.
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
