package main

import (
	"bytes"
	"fmt"
	"io"
	"strings"
	"text/tabwriter"
	"unicode"
)

type table struct {
	lines []string
	keys  []string // the first cells of the lines with several cells, unchanged
	names []string // what -o name prints; nil: the first column
	wide  bool     // with the columns that -o wide adds
}

func (t *table) add(cells ...any) {
	if len(cells) > 1 {
		key := fmt.Sprint(cells[0])
		if header := t.lines == nil && key == strings.ToUpper(key) && key != strings.ToLower(key); !header && key != "" {
			t.keys = append(t.keys, key)
		}
	}
	t.lines = append(t.lines, line(cells))
}

// name says what -o name prints for the last line, if that isn't its first cell.
func (t *table) name(name string) { t.names = append(t.names, name) }

// more adds cells to the last line, if the table is wide.
func (t *table) more(cells ...any) {
	if t.wide {
		t.lines[len(t.lines)-1] += "\t" + line(cells)
	}
}

func line(cells []any) string {
	var texts []string
	for _, c := range cells {
		texts = append(texts, printable(fmt.Sprint(c)))
	}
	return strings.Join(texts, "\t")
}

// text returns the lines of the table. None ends in a space.
func (t *table) text() (lines []string) {
	var b bytes.Buffer
	columns := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	fmt.Fprint(columns, strings.Join(t.lines, "\n"))
	_ = columns.Flush() // a buffer takes everything
	for line := range strings.Lines(b.String()) {
		lines = append(lines, strings.TrimRight(line, " \n"))
	}
	return lines
}

func (t *table) print(w io.Writer) error {
	for _, line := range t.text() {
		if _, err := fmt.Fprintln(w, line); err != nil {
			return err
		}
	}
	return nil
}

// printable replaces characters with which a name could control the terminal. It keeps all
// spaces, and the joiners that scripts such as Persian and sequences of emoji need.
func printable(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsGraphic(r) || unicode.Is(unicode.Join_Control, r) {
			return r
		}
		return unicode.ReplacementChar
	}, text)
}

// quoted returns a text as one word for the shell.
func quoted(text string) string { return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'" }
