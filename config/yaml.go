package config

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"
)

// document is a text in YAML.
type document struct {
	source  string // the file or the variable
	lines   bool   // positions have a line
	secrets *redactor

	errs      []error
	enclosing []*yaml.Node // the anchors whose aliases are being resolved
	copied    int          // values made by aliases
	anchored  map[*yaml.Node]*value
}

// maxCopies bounds what aliases may expand to, since each level of them multiplies the size.
const maxCopies = 100_000

// parse returns the value in a text. An empty text has nothing, and empty documents don't count.
func (d *document) parse(content []byte) *value {
	d.anchored = map[*yaml.Node]*value{}
	found := &value{source: d.source}
	if at := noBreakSpace.FindIndex(content); at != nil {
		d.fail(1+bytes.Count(content[:at[0]], []byte("\n")), "there is a no-break space (U+00A0), as in text from a web page: replace it with a space")
		return found
	}
	for decoder := yaml.NewDecoder(bytes.NewReader(content)); ; {
		var next yaml.Node
		switch err := decoder.Decode(&next); {
		case errors.Is(err, io.EOF):
			return found
		case err != nil:
			d.syntaxError(err, content)
			return found
		case next.Content[0].Tag == "!!null":
		case found.kind != nothing:
			d.fail(next.Line, "there is a second document: put everything into one")
			return found
		default:
			found = d.convert(next.Content[0])
		}
	}
}

var (
	yamlLine = regexp.MustCompile(`^yaml: (?:line (\d+): )?`)
	// noBreakSpace matches that character in an indentation or after a key, where YAML takes it for text.
	noBreakSpace = regexp.MustCompile(`(?m)^ *(?:[\w-]+:)?\x{A0}`)
	// likelyCauses explain syntax errors, which the parser may notice some lines later.
	likelyCauses = []struct {
		line *regexp.Regexp
		fix  string
	}{
		{regexp.MustCompile("^```"), "remove the fence of the Markdown code block"},
		{regexp.MustCompile(`^ *\t\s*[^\s#]`), "indent with spaces, not tabs"},
		{regexp.MustCompile(`^[^#"'$]*[\[{][^#"']*\$\{`), `inside of brackets and braces, write "${NAME}" in quotes`},
		{regexp.MustCompile(`^ *(?:[\w-]+:|-) +\[[\da-fA-F:.]*:[\da-fA-F:.]*\]:\d`), "put an IPv6 address in quotes"},
		{regexp.MustCompile(`^ +-[^\s-]`), "write a space after the dash of a list item"},
	}
	// usualFixes explain the parser's errors where no line has a likely cause.
	usualFixes = map[string]string{
		"mapping values are not allowed in this context": "indent the keys of a section equally, and put a text with a colon and a space in quotes",
		"found unexpected end of stream":                 "close the quotes",
	}
)

func (d *document) syntaxError(err error, content []byte) {
	line, text := 1, yamlLine.ReplaceAllString(err.Error(), "") // the first line isn't mentioned
	if at := yamlLine.FindStringSubmatch(err.Error()); at != nil && at[1] != "" {
		line, _ = strconv.Atoi(at[1])
	}
	lines := strings.Split(string(content), "\n")
	if name, unknown := strings.CutPrefix(text, "unknown anchor '"); unknown { // it may be a password that begins with a star
		name, _, _ = strings.Cut(name, "'")
		line = 1 + slices.IndexFunc(lines, func(l string) bool { return strings.Contains(l, "*"+name) })
		d.fail(line, "an alias has no anchor before it; a text that begins with a star needs quotes")
		return
	}
	for i := max(line-2, 0); i < min(line+1, len(lines)); i++ {
		for _, cause := range likelyCauses {
			if cause.line.MatchString(lines[i]) {
				d.fail(i+1, "%s: %s", text, cause.fix)
				return
			}
		}
	}
	if fix, ok := usualFixes[text]; ok {
		text += ": " + fix
	}
	d.fail(line, "%s", text)
}

func (d *document) fail(line int, format string, args ...any) {
	d.errs = append(d.errs, problem{d.at(line), fmt.Sprintf(format, args...)})
}

// at returns a value without content at a line.
func (d *document) at(line int) *value {
	if !d.lines {
		line = 0
	}
	return &value{source: d.source, line: line}
}

var standardTags = []string{"!", "!!str", "!!int", "!!float", "!!bool", "!!null", "!!timestamp", "!!seq", "!!map"}

// convert returns the value of a node. Each alias gets a copy, which a variable can change alone.
func (d *document) convert(n *yaml.Node) *value {
	v := d.at(n.Line)
	if len(d.enclosing) > 0 {
		d.copied++
		if d.copied == maxCopies {
			d.fail(n.Line, "aliases expand to more than %d values", maxCopies)
		}
		if d.copied >= maxCopies {
			return v
		}
	} else if n.Anchor != "" {
		d.anchored[n] = v
	}
	if n.Style&yaml.TaggedStyle != 0 && !slices.Contains(standardTags, n.Tag) { // it may be a password
		d.fail(n.Line, "tags are not supported: write ${NAME} for a variable, and put a text that begins with ! in quotes")
		return v
	}
	switch n.Kind {
	case yaml.ScalarNode:
		if n.Tag != "!!null" {
			d.expandInto(v, n.Value, n.Line)
		}
	case yaml.SequenceNode:
		v.kind = list
		for _, item := range n.Content {
			v.list = append(v.list, d.convert(item))
		}
	case yaml.MappingNode:
		d.mapping(v, n)
	case yaml.AliasNode:
		return d.alias(n)
	}
	return v
}

// expandInto makes v a text. After an error it has nothing, so that no further errors follow.
func (d *document) expandInto(v *value, written string, line int) {
	expanded, err := expand(written, d.secrets)
	if err != nil {
		d.fail(line, "%s", err)
		v.invalid = true
		return
	}
	v.kind, v.text, v.written = text, expanded, written
}

func (d *document) alias(n *yaml.Node) *value {
	if slices.Contains(d.enclosing, n.Alias) {
		d.fail(n.Line, "an alias is inside of its own anchor")
		return d.at(n.Line)
	}
	if original := d.anchored[n.Alias]; original != nil {
		original.aliased = true
	}
	d.enclosing = append(d.enclosing, n.Alias)
	defer func() { d.enclosing = d.enclosing[:len(d.enclosing)-1] }()
	return d.convert(n.Alias)
}

// mapping converts a mapping. Its own keys win over merged ones, and earlier merges over later ones.
func (d *document) mapping(v *value, n *yaml.Node) {
	v.kind = mapping
	var merged []*value
	for i := 0; i < len(n.Content); i += 2 {
		line := n.Content[i].Line
		field := d.convert(n.Content[i+1])
		field.line = d.at(line).line
		if n.Content[i].Tag == "!!merge" {
			merged = append(merged, field.items()...)
			continue
		}
		switch key := d.convert(n.Content[i]); {
		case key.invalid:
		case key.kind != text:
			d.fail(line, "a key must be a text; if this is a template, render it first")
			v.kind, v.invalid = nothing, true
		case !v.add(key.text, field):
			d.fail(line, "%s is there twice; the first time in line %d", key.written, v.fields[key.text].line)
		}
	}
	for _, m := range merged {
		if m.kind != mapping {
			d.fail(m.line, "<< has %s: want an alias of a mapping, or a list of them", m.kind)
		}
		for _, key := range m.keys {
			v.add(key, m.fields[key])
		}
	}
}
