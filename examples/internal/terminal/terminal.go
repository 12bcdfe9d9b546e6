package terminal

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"regexp"
	"sync"
	"time"
)

// patience is how long to wait for a line, on a slow machine.
const patience = time.Minute

// Terminal is a process of this program. What it prints is printed here, after its name.
type Terminal struct {
	name string
	cmd  *exec.Cmd
	in   io.WriteCloser // stays open, because the process ends with its input
	over chan struct{}

	mu     sync.Mutex
	unread []string
	news   chan struct{} // there are new lines, or the end
}

// Start starts a process of this program with the arguments.
func Start(name string, args ...string) (*Terminal, error) {
	t := &Terminal{name: name, cmd: exec.Command(os.Args[0], args...), over: make(chan struct{}), news: make(chan struct{}, 1)}
	t.cmd.Stderr = os.Stderr
	out, outErr := t.cmd.StdoutPipe()
	in, inErr := t.cmd.StdinPipe()
	if err := errors.Join(outErr, inErr); err != nil {
		return nil, err
	}
	if err := t.cmd.Start(); err != nil {
		return nil, err
	}
	t.in = in
	go func() {
		for lines := bufio.NewScanner(out); lines.Scan(); {
			fmt.Printf("%s: %s\n", name, lines.Text())
			t.mu.Lock()
			t.unread = append(t.unread, lines.Text())
			t.mu.Unlock()
			t.tell()
		}
		_ = t.cmd.Wait() // it may have been killed
		close(t.over)
	}()
	return t, nil
}

func (t *Terminal) tell() {
	select {
	case t.news <- struct{}{}:
	default:
	}
}

// Line waits for a line that matches a pattern, and returns the first group of it. It skips the lines
// before.
func (t *Terminal) Line(pattern string) (string, error) {
	want := regexp.MustCompile(pattern)
	for end := time.After(patience); ; {
		if found := t.take(want); found != nil {
			return found[len(found)-1], nil
		}
		select {
		case <-t.news:
		case <-t.over:
			if found := t.take(want); found != nil {
				return found[len(found)-1], nil
			}
			return "", fmt.Errorf("%s has ended without a line %q", t.name, pattern)
		case <-end:
			return "", fmt.Errorf("%s has printed no line %q for %v", t.name, pattern, patience)
		}
	}
}

func (t *Terminal) take(want *regexp.Regexp) []string {
	t.mu.Lock()
	defer t.mu.Unlock()
	for i, line := range t.unread {
		if found := want.FindStringSubmatch(line); found != nil {
			t.unread = t.unread[i+1:]
			return found
		}
	}
	return nil
}

// Kill kills the process, as kill -9 does.
func (t *Terminal) Kill() error {
	fmt.Println(t.name, "is killed")
	err := t.cmd.Process.Kill()
	<-t.over
	return err
}
