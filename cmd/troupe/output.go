package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"strings"
	"time"
	"unicode"

	"go.yaml.in/yaml/v3"
)

// checkOutput validates the flag -o. It sets o.json for both json and yaml, because YAML output is
// converted from the JSON output.
func (o *options) checkOutput() error {
	switch o.output {
	case "json", "yaml":
		o.json = true
	case "", "table", "wide", "name":
	default:
		return usage("-o is %q: want table, wide, json, yaml or name", o.output)
	}
	return nil
}

// print prints t. With "-o name", it prints only the name of each listed item, one per line.
func (c *call) print(t *table) error {
	if c.output != "name" {
		return t.print(c.out)
	}
	names := t.names
	if names == nil {
		names = t.keys
	}
	var unlisted error
	for _, name := range names {
		if strings.ContainsAny(name, "\n\x00") { // a script would read this as several names
			unlisted = fmt.Errorf("the name %q is left out, because it doesn't fit into a line: use -o json", name)
		} else if err := c.printText(name); err != nil {
			return err
		}
	}
	return unlisted
}

// printText prints one line of application data. On a terminal, control characters are replaced. In
// a pipe or a file, text is left unchanged for scripts.
func (c *call) printText(text string) error {
	if file, ok := c.out.(*os.File); ok {
		if info, err := file.Stat(); err != nil || info.Mode()&os.ModeCharDevice != 0 {
			text = printable(text)
		}
	}
	_, err := fmt.Fprintln(c.out, text)
	return err
}

// printLine prints one item of a stream, such as an event or a log entry. By default it prints the
// time at and the cells as a line of text. If the flags request JSON or YAML, it prints v as one
// line of JSON or as one YAML document.
func (c *call) printLine(v any, at time.Time, cells ...any) error {
	if !c.json {
		texts := []string{at.UTC().Format(time.RFC3339)}
		for _, cell := range cells {
			texts = append(texts, printable(fmt.Sprint(cell)))
		}
		_, err := fmt.Fprintln(c.out, strings.Join(texts, "  "))
		return err
	}
	body, err := json.Marshal(v)
	if err != nil {
		return err
	}
	if c.output == "yaml" {
		if _, err := fmt.Fprintln(c.out, "---"); err != nil {
			return err
		}
		return printYAML(c.out, body)
	}
	_, err = fmt.Fprintln(c.out, string(body))
	return err
}

// printYAML converts the JSON in body to YAML, keeping the order of keys, and writes it to w. It
// doesn't read body with a YAML parser, which would reject some characters in strings and change
// others.
func printYAML(w io.Writer, body []byte) error {
	in := json.NewDecoder(bytes.NewReader(body))
	in.UseNumber()
	all, err := nextNode(in)
	if err != nil {
		return err
	}
	out := yaml.NewEncoder(w)
	out.SetIndent(2)
	if err := out.Encode(all); err != nil {
		return err
	}
	return out.Close()
}

// nextNode reads the next JSON value or object key from the decoder, and converts it to a YAML
// node.
func nextNode(in *json.Decoder) (*yaml.Node, error) {
	token, err := in.Token()
	if err != nil {
		return nil, err
	}
	switch token := token.(type) {
	case nil:
		return &yaml.Node{Kind: yaml.ScalarNode, Value: "null"}, nil
	case string:
		return stringNode(token)
	case json.Delim:
		n := &yaml.Node{Kind: yaml.SequenceNode}
		if token == '{' {
			n.Kind = yaml.MappingNode
		}
		for in.More() {
			inner, err := nextNode(in)
			if err != nil {
				return nil, err
			}
			n.Content = append(n.Content, inner)
		}
		_, err := in.Token() // the closing delimiter
		return n, err
	}
	return &yaml.Node{Kind: yaml.ScalarNode, Value: fmt.Sprint(token)}, nil
}

func stringNode(text string) (*yaml.Node, error) {
	if text == "<<" || strings.ContainsFunc(text, func(r rune) bool { return !unicode.IsPrint(r) }) {
		return &yaml.Node{Kind: yaml.ScalarNode, Value: text, Style: yaml.DoubleQuotedStyle}, nil
	}
	n := new(yaml.Node)
	return n, n.Encode(text) // Encode quotes strings that look like other types, such as no and 12:30
}
