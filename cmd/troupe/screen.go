package main

import (
	"context"
	"io"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/term"

	"github.com/troupe-go/troupe/internal/ops/adminapi"
)

// minEvery is the shortest refresh interval of "troupe top". It is limited because each refresh
// makes a node iterate over all its actors.
const minEvery = 500 * time.Millisecond

// ctrlC is the byte that a terminal in raw mode delivers for Ctrl-C, instead of sending a signal.
const ctrlC = 3

// screen is a terminal in full-screen mode, as used by "troupe top".
type screen struct {
	tty           *os.File
	before        *term.State // original mode of standard input; nil if that isn't a terminal
	width, height int
}

// openScreen switches the terminal that out writes to into full-screen mode. It returns nil if out
// isn't a terminal, or if this platform has no such mode.
func openScreen(out io.Writer) *screen {
	tty, ok := out.(*os.File)
	if !ok || !hasFullScreen {
		return nil
	}
	s := &screen{tty: tty}
	if !s.measure() {
		return nil
	}
	// Raw mode delivers each key without waiting for Enter. If standard input is redirected, this
	// fails, and Ctrl-C still ends the display through its signal.
	s.before, _ = term.MakeRaw(int(os.Stdin.Fd()))
	s.write("\x1b[?1049h\x1b[?25l") // switch to the alternate screen and hide the cursor
	return s
}

// close restores the terminal's previous contents and mode.
func (s *screen) close() {
	s.write("\x1b[?25h\x1b[?1049l")
	if s.before != nil {
		_ = term.Restore(int(os.Stdin.Fd()), s.before) // fails only if the terminal is gone
	}
}

// measure updates s.width and s.height. It returns false, and changes nothing, if s.tty isn't a
// terminal or its size is unknown.
func (s *screen) measure() bool {
	width, height, err := term.GetSize(int(s.tty.Fd()))
	if err != nil || width <= 0 || height <= 0 {
		return false
	}
	s.width, s.height = width, height
	return true
}

// write writes text to the terminal. It ignores errors, because there is nowhere else to report
// them.
func (s *screen) write(text string) { _, _ = io.WriteString(s.tty, text) }

const keysHelp = "sort: w waiting, o oldest, b busiest, r restarts   n next node   q quit"

// draw redraws the terminal with p, and lists the keyboard shortcuts in the last line.
func (s *screen) draw(p *page) {
	lines := p.text(s.height - 1)
	lines = lines[:min(len(lines), s.height-1)]
	for len(lines) < s.height-1 {
		lines = append(lines, "")
	}
	var b strings.Builder
	b.WriteString("\x1b[H")
	for i, line := range append(lines, keysHelp) {
		if i > 0 {
			b.WriteString("\r\n")
		}
		runes := []rune(line)
		b.WriteString(string(runes[:min(len(runes), s.width)]) + "\x1b[K")
	}
	s.write(b.String())
}

// sorts maps a keyboard shortcut of "troupe top" to the statistic by which it sorts the actors.
var sorts = map[byte]string{'w': "waiting", 'o': "oldest", 'b': "processed", 'r': "restarts"}

// nextMember returns the address of the member after addr in m.Members, wrapping around at the end.
func nextMember(m adminapi.Members, addr string) string {
	at := slices.IndexFunc(m.Members, func(x adminapi.Member) bool { return address(x.Node) == addr })
	return address(m.Members[(at+1)%len(m.Members)].Node)
}

// live runs the interactive display of "troupe top": it periodically fetches new data into p, draws
// it on s, and handles keyboard shortcuts until the user quits. It fetches on another goroutine, so
// that the keyboard stays responsive even if the node is slow.
func live(c *call, s *screen, p *page) error {
	defer s.close()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	resized := make(chan os.Signal, 1)
	notifyResized(resized)
	keys, samples := make(chan byte), make(chan sample, 1)
	go readKeys(keys)
	ticks := time.Tick(c.every)
	sort, of, reading := p.now.sort, p.now.of, false
	refresh := func() {
		if !reading {
			reading = true
			// Pass copies, because a key may change sort and of while the goroutine runs.
			go func(sort, of string) { samples <- c.sample(sort, of) }(sort, of)
		}
	}
	for {
		s.draw(p)
		select {
		case <-ctx.Done():
			return nil
		case <-resized:
			s.measure()
		case <-ticks:
			refresh()
		case next := <-samples:
			reading = false
			p.next(next)
			if next.sort != sort || next.of != of {
				refresh() // a key was pressed meanwhile
			}
		case key := <-keys:
			switch {
			case key == 'q' || key == ctrlC:
				return nil
			case key == 'n' && len(p.now.members.Members) > 0:
				of = nextMember(p.now.members, of)
			case sorts[key] != "":
				sort = sorts[key]
			}
			refresh()
		}
	}
}

// readKeys sends each byte of standard input to keys, until the input ends or a read fails.
func readKeys(keys chan<- byte) {
	var key [1]byte
	for {
		if n, err := os.Stdin.Read(key[:]); err != nil || n == 0 {
			return
		}
		keys <- key[0]
	}
}
