package multinode

import (
	"fmt"
	"regexp"
	"strings"
)

var (
	goroutineHeader = regexp.MustCompile(`^goroutine \d+ .*?\[([^,\]]+).*\]( \{.*\})?:$`) // profiler labels may follow the state
	frameLocation   = regexp.MustCompile(`^\t(.+:\d+)`)
	frameArguments  = regexp.MustCompile(`\([^()]*\)$| in goroutine \d+$`)
	runtimeFunction = regexp.MustCompile(`^(created by )?(runtime|internal/)`)
)

// condense shortens the dump that a Go program writes on SIGQUIT. It leaves out arguments and the
// runtime's frames, and prints equal stacks once. It returns "" if there is no dump.
func condense(dump string) string {
	var stacks []string
	count := map[string]int{}
	for block := range strings.SplitSeq(dump, "\n\n") {
		if stack := condenseStack(strings.Split(block, "\n")); stack != "" {
			count[stack]++
			if count[stack] == 1 {
				stacks = append(stacks, stack)
			}
		}
	}
	var b strings.Builder
	for _, stack := range stacks {
		fmt.Fprintf(&b, "%d × goroutine %s", count[stack], stack)
	}
	return b.String()
}

// condenseStack returns the state and frames of one goroutine, or "" if it belongs to the runtime.
func condenseStack(lines []string) string {
	var state, frames, function string
	for _, text := range lines {
		if header := goroutineHeader.FindStringSubmatch(text); header != nil {
			state = header[1]
		} else if location := frameLocation.FindStringSubmatch(text); location == nil {
			function = frameArguments.ReplaceAllString(text, "")
		} else if !runtimeFunction.MatchString(function) {
			frames += fmt.Sprintf("    %s  %s\n", function, location[1])
		}
	}
	if state == "" || frames == "" {
		return ""
	}
	return "[" + state + "]:\n" + frames
}
