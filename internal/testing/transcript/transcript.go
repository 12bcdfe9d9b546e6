package transcript

import (
	"flag"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

var rewrite = flag.Bool("rewrite", false, "write the output of the scripts in testdata into their files")

// Command is a line of a script.
type Command struct {
	Name  string            // first word of the line
	Args  []string          // words after the command's name, except key=value pairs
	Named map[string]string // the words of the form key=value
}

// Handler executes a command and returns its output, which may be empty or have several lines.
type Handler func(Command) string

// Run runs each script that matches a glob pattern as a subtest, with a new handler from start.
// A subtest fails at the first command whose output differs from the file.
func Run(t *testing.T, pattern string, start func(t *testing.T) Handler) {
	t.Helper()
	paths, err := filepath.Glob(pattern)
	if err != nil || len(paths) == 0 {
		t.Fatalf("no script matches %q (error: %v)", pattern, err)
	}
	for _, path := range paths {
		t.Run(strings.TrimSuffix(filepath.Base(path), filepath.Ext(path)), func(t *testing.T) {
			check(t, path, start(t))
		})
	}
}

func check(t *testing.T, path string, handle Handler) {
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	lines := strings.Split(strings.TrimRight(strings.ReplaceAll(string(text), "\r\n", "\n"), "\n"), "\n")
	var rewritten strings.Builder
	for i := 0; i < len(lines); {
		line, number, want, got := lines[i], i+1, "", ""
		for i++; i < len(lines) && strings.HasPrefix(lines[i], "\t"); i++ {
			want += lines[i] + "\n"
		}
		if words := strings.Fields(line); len(words) > 0 && !strings.HasPrefix(words[0], "#") {
			got = indent(handle(parse(words)))
		}
		if got != want && !*rewrite {
			t.Fatalf("%s:%d: %s\ngot:\n%swant:\n%sIf the new output is right, run the test with -rewrite.", path, number, line, got, want)
		}
		rewritten.WriteString(line + "\n" + got)
	}
	if *rewrite {
		if err := os.WriteFile(path, []byte(rewritten.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

func parse(words []string) Command {
	c := Command{Name: words[0], Named: map[string]string{}}
	for _, word := range words[1:] {
		if key, value, named := strings.Cut(word, "="); named {
			c.Named[key] = value
		} else {
			c.Args = append(c.Args, word)
		}
	}
	return c
}

// indent formats output for a script file: it drops blank lines and indents the others with a tab.
func indent(output string) string {
	var b strings.Builder
	for line := range strings.Lines(output) {
		line = strings.TrimRight(line, " \t\n")
		if line != "" {
			b.WriteString("\t" + line + "\n")
		}
	}
	return b.String()
}
