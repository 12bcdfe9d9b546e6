// Share prints which shares of the CPU profiles in its arguments belong to Troupe and to the
// example game. A sample counts for the innermost function of either, so that system calls and
// allocations count for their caller.
package main

import (
	"fmt"
	"log"
	"os"
	"os/exec"
	"strings"
	"time"
)

func main() {
	pprof := exec.Command("go", append([]string{"tool", "pprof", "-traces", "-unit=ms"}, os.Args[1:]...)...)
	pprof.Stderr = os.Stderr
	traces, err := pprof.Output()
	if err != nil {
		log.Fatal(err)
	}
	var total time.Duration
	spent := map[string]time.Duration{}
	// After a separator, pprof prints a stack's time and then its functions, the innermost first.
	for _, stack := range strings.Split(string(traces), "-----------+")[1:] {
		words := strings.Fields(strings.TrimLeft(stack, "-"))
		for i, word := range words {
			if d, err := time.ParseDuration(word); err == nil {
				spent[owner(words[i:])] += d
				total += d
				break
			}
		}
	}
	for _, name := range []string{"Troupe", "game", "other"} {
		fmt.Printf("%-6s %5.1f %% of %v\n", name, 100*spent[name].Seconds()/total.Seconds(), total)
	}
}

func owner(functions []string) string {
	for _, f := range functions {
		switch {
		case strings.HasPrefix(f, "main."), strings.HasPrefix(f, "github.com/troupe-go/troupe/examples/game/"):
			return "game"
		case strings.HasPrefix(f, "github.com/troupe-go/troupe"):
			return "Troupe"
		}
	}
	return "other"
}
