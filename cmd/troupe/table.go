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
	keys  []string // raw first cell of each data row; the default for "-o name"
	names []string // names that "-o name" prints; if nil, the first column is used
	wide  bool     // whether to include the extra columns of "-o wide"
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

// name sets the text that "-o name" prints for the row that was just added. Once it has been
// called, rows without such a name are omitted from that output.
func (t *table) name(name string) { t.names = append(t.names, name) }

// more appends cells to the last row if "-o wide" was given.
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

// text returns the lines of the table, with aligned columns and without trailing spaces.
func (t *table) text() (lines []string) {
	var b bytes.Buffer
	columns := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	fmt.Fprint(columns, strings.Join(t.lines, "\n"))
	_ = columns.Flush() // writing to a bytes.Buffer can't fail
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

// printable replaces the non-graphic characters in text, so that data from the cluster can't
// control the terminal. It keeps all kinds of spaces, and the zero-width joiners that emoji and
// languages such as Persian need.
func printable(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsGraphic(r) || unicode.Is(unicode.Join_Control, r) {
			return r
		}
		return unicode.ReplacementChar
	}, text)
}

// quoted quotes text so that a shell reads it as one word.
func quoted(text string) string { return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'" }
