package main

import (
	"flag"
	"fmt"
	"io"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/config"
)

func version(c *call, _ []string) error {
	own := "unknown"
	if info, ok := debug.ReadBuildInfo(); ok {
		own = info.Main.Version
	}
	platform := runtime.GOOS + "/" + runtime.GOARCH
	if c.json {
		return c.printValue(map[string]string{"version": own, "go": runtime.Version(), "platform": platform})
	}
	_, err := fmt.Fprintln(c.out, "troupe", own, runtime.Version(), platform)
	return err
}

// defaults prints all settings of a configuration file, with their defaults and descriptions.
func defaults(c *call, _ []string) error {
	_, err := io.WriteString(c.out, config.Reference())
	return err
}

// problems wraps an error whose message has several lines, such as one for each invalid setting.
// [run] prints those lines separately.
type problems struct{ error }

// checkFile implements "troupe config check". It validates the configuration file args[0] without
// starting a node. It prints any warnings, and returns an error that lists the problems that would
// prevent a start.
func checkFile(c *call, args []string) error {
	flags := append(strings.Fields(c.serviceFlags), "-config", args[0])
	warnings, err := troupe.Check("service", troupe.Options{Args: flags})
	for _, warning := range warnings {
		c.warn(warning)
	}
	if err != nil {
		return problems{err}
	}
	_, err = fmt.Fprintln(c.out, "nothing is wrong")
	return err
}

// warn prints a warning, which doesn't change the exit code.
func (c *call) warn(warning string) { fmt.Fprintln(c.err, "troupe: warning:", printable(warning)) }

// completeWord is the hidden command that the shell completion scripts run to list possible
// completions.
const completeWord = "__complete"

// scripts holds the completion script for each supported shell.
var scripts = map[string]string{
	"bash": `_troupe() {
	local IFS=$'\n'
	COMPREPLY=($(troupe ` + completeWord + ` "${COMP_WORDS[@]:1:COMP_CWORD}"))
}
complete -F _troupe troupe
`,
	"zsh": `_troupe() {
	compadd -- ${(f)"$(troupe ` + completeWord + ` "${(@)words[2,CURRENT]}")"}
}
compdef _troupe troupe
`,
	"fish": `complete -c troupe -f -a '(troupe ` + completeWord + ` (commandline -opc)[2..-1] (commandline -ct))'
`,
}

func completion(c *call, args []string) error {
	script, ok := scripts[args[0]]
	if !ok {
		return usage("there is no completion for %s, only for bash, zsh and fish", args[0])
	}
	_, err := fmt.Fprint(c.out, script)
	return err
}

// candidates returns the possible shell completions of the last element of words, which is the
// partly typed, possibly empty, word at the cursor.
func candidates(words []string) (all []string) {
	if len(words) == 0 {
		return nil
	}
	typed := words[len(words)-1]
	done, value := withoutFlags(words[:len(words)-1])
	switch {
	case value:
		return nil
	case strings.HasPrefix(typed, "-"):
		names := common
		if cmd, _, err := find(done); err == nil {
			names += " " + cmd.flags
		}
		(&options{}).flagSet(names).VisitAll(func(f *flag.Flag) { all = append(all, "-"+f.Name) })
	default:
		for _, c := range commands() {
			name := strings.Fields(c.name)
			if len(name) > len(done) && slices.Equal(name[:len(done)], done) {
				all = append(all, name[len(done)])
			}
		}
	}
	return slices.Compact(slices.DeleteFunc(all, func(word string) bool { return !strings.HasPrefix(word, typed) }))
}

// withoutFlags returns the words that are neither flags nor their values, and whether the
// next word is the value of a flag.
func withoutFlags(words []string) (rest []string, value bool) {
	for _, w := range words {
		switch {
		case value:
			value = false
		case !strings.HasPrefix(w, "-"):
			rest = append(rest, w)
		default:
			value = !strings.Contains(w, "=") && !slices.Contains([]string{"json", "yes", "plaintext", "follow"}, strings.TrimLeft(w, "-"))
		}
	}
	return rest, value
}
