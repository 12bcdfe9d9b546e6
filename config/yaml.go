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

// document converts the YAML text of a file or an environment variable into a tree of values, and
// collects the errors.
type document struct {
	source  string // name of the file or environment variable being parsed
	lines   bool   // whether to record line numbers; false for a variable
	secrets *redactor

	errs      []error
	enclosing []*yaml.Node // stack of the anchors being expanded, to detect cycles
	copied    int          // number of values created by expanding YAML aliases
	anchored  map[*yaml.Node]*value
}

// maxCopies is the maximum number of values that YAML aliases may expand to. Without a limit,
// nested aliases would grow exponentially.
const maxCopies = 100_000

// parse parses content as YAML, and returns its root value, which is of the kind nothing for empty
// input. Empty YAML documents are skipped, and a second non-empty document is an error.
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
	// noBreakSpace matches U+00A0 in the indentation or after a key, where it looks like a space
	// but YAML treats it as text.
	noBreakSpace = regexp.MustCompile(`(?m)^ *(?:[\w-]+:)?\x{A0}`)
	// likelyCauses lists patterns of lines that commonly cause YAML syntax errors, each with its
	// fix. The parser may report the error at a later line.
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
	// usualFixes maps the YAML parser's error messages to advice. It is used if none of
	// likelyCauses matches.
	usualFixes = map[string]string{
		"mapping values are not allowed in this context": "indent the keys of a section equally, and put a text with a colon and a space in quotes",
		"found unexpected end of stream":                 "close the quotes",
	}
)

func (d *document) syntaxError(err error, content []byte) {
	// The parser gives no number for an error in line 1.
	line, text := 1, yamlLine.ReplaceAllString(err.Error(), "")
	if at := yamlLine.FindStringSubmatch(err.Error()); at != nil && at[1] != "" {
		line, _ = strconv.Atoi(at[1])
	}
	lines := strings.Split(string(content), "\n")
	// Don't quote the name: it may be a password that begins with *.
	if name, unknown := strings.CutPrefix(text, "unknown anchor '"); unknown {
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

// at returns an empty value whose source position is the given line of the document.
func (d *document) at(line int) *value {
	if !d.lines {
		line = 0
	}
	return &value{source: d.source, line: line}
}

var standardTags = []string{"!", "!!str", "!!int", "!!float", "!!bool", "!!null", "!!timestamp", "!!seq", "!!map"}

// convert converts the YAML node n into a value. Each alias becomes a separate copy, so that an
// environment variable can override one copy without affecting the others.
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
	// Don't quote the tag: it may be a password that begins with !.
	if n.Style&yaml.TaggedStyle != 0 && !slices.Contains(standardTags, n.Tag) {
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

// expandInto expands the ${NAME} references in written, and stores the resulting string in v. If
// that fails, it records the error and leaves v empty, which avoids follow-up errors.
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

// mapping converts the YAML mapping n into v. The mapping's own keys take precedence over keys
// merged with "<<", and earlier merges over later ones.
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
