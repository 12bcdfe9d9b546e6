package simtest

import (
	"fmt"
	"path"
	"runtime"
	"slices"
	"strconv"
	"strings"
)

// maxFrames is the number of frames of a stack that a report shows.
const maxFrames = 5

const module = "github.com/troupe-go/troupe"

// frame is a call on a stack.
type frame struct {
	function, file string
	line           int
}

func (f frame) place() string { return fmt.Sprintf("%s:%d", path.Base(f.file), f.line) }

// machinery reports whether the frame belongs to the simulator, the Go runtime or a test library.
// Failure reports omit these frames.
func (f frame) machinery() bool {
	if strings.HasSuffix(f.file, "_test.go") {
		return false
	}
	return f.function == "panic" || slices.ContainsFunc([]string{
		"runtime.", "internal/", "iter.", "sync.", "testing.", "github.com/stretchr/testify/", "github.com/anishathalye/porcupine.",
		module + "/testkit/simtest.",
	}, func(prefix string) bool { return strings.HasPrefix(f.function, prefix) })
}

// library reports whether the package is a part of Troupe, as opposed to user code.
func library(pkg string) bool {
	return strings.HasPrefix(pkg, module) && !strings.HasSuffix(pkg, "_test") && !strings.Contains(pkg, "/examples/")
}

// inLibrary reports whether the frame is a function of Troupe, as opposed to user code.
func (f frame) inLibrary() bool { return library(f.function) && !strings.HasSuffix(f.file, "_test.go") }

// callers returns the caller's stack, without the frames of the simulator, the Go runtime and test
// libraries.
func callers() (frames []frame) {
	pcs := make([]uintptr, 64)
	all := runtime.CallersFrames(pcs[:runtime.Callers(2, pcs)])
	for more := true; more; {
		var f runtime.Frame
		f, more = all.Next()
		frames = append(frames, frame{f.Function, f.File, f.Line})
	}
	return slices.DeleteFunc(frames, frame.machinery)
}

func listFrames(frames []frame, most int) string {
	var lines []string
	for _, f := range frames[:min(most, len(frames))] {
		lines = append(lines, fmt.Sprintf("  %s (%s)", path.Base(f.function), f.place()))
	}
	return strings.Join(lines, "\n")
}

// goroutine is one goroutine's entry in a parsed stack dump.
type goroutine struct {
	id, parent string
	state      string  // scheduler state, such as "runnable" or "sync.Mutex.Lock"
	frames     []frame // call stack, innermost frame first
}

// own returns the stack of g without the frames of the simulator, the Go runtime and test
// libraries.
func (g goroutine) own() []frame { return slices.DeleteFunc(slices.Clone(g.frames), frame.machinery) }

// calls reports whether a function with the prefix is on the stack.
func (g goroutine) calls(prefix string) bool {
	return slices.ContainsFunc(g.frames, func(f frame) bool { return strings.HasPrefix(f.function, prefix) })
}

// goroutineID returns the id of the calling goroutine.
func goroutineID() string {
	buf := make([]byte, 40)
	return strings.Fields(string(buf[:runtime.Stack(buf, false)]))[1]
}

// maxDump is the size at which a dump of all stacks is cut off.
const maxDump = 64 << 20

// goroutines returns all goroutines of the process. The first is the caller.
func goroutines() (all []goroutine) {
	buf := make([]byte, 1<<20)
	n := runtime.Stack(buf, true)
	for ; n == len(buf) && n < maxDump; n = runtime.Stack(buf, true) {
		buf = make([]byte, 4*n)
	}
	for block := range strings.SplitSeq(string(buf[:n]), "\n\n") {
		lines := strings.Split(block, "\n")
		head, state, ok := strings.Cut(lines[0], "[")
		if words := strings.Fields(head); ok && len(words) > 1 {
			g := goroutine{id: words[1], state: state[:max(0, strings.IndexAny(state, ",]"))]}
			g.parse(lines[1:])
			all = append(all, g)
		}
	}
	return all
}

// parse fills in the frames and the parent of g from the lines of a stack dump. Each call has one
// line for the function, and one for the file and line number.
func (g *goroutine) parse(lines []string) {
	for i := 1; i < len(lines); i++ {
		place, indented := strings.CutPrefix(lines[i], "\t")
		if !indented {
			continue
		}
		call := lines[i-1]
		if strings.HasPrefix(call, "created by ") {
			_, g.parent, _ = strings.Cut(call, " in goroutine ")
			return
		}
		place, _, _ = strings.Cut(place, " +0x")
		if colon, args := strings.LastIndexByte(place, ':'), strings.LastIndexByte(call, '('); colon > 0 && args > 0 {
			line, _ := strconv.Atoi(place[colon+1:])
			g.frames = append(g.frames, frame{call[:args], place[:colon], line})
		}
	}
}
