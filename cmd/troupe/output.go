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

// checkOutput checks the flag -o. YAML is made of the same answers as JSON.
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

// print prints a table, or only its names.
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
		if strings.ContainsAny(name, "\n\x00") { // a script would take the parts for other names
			unlisted = fmt.Errorf("the name %q is left out, because it doesn't fit into a line: use -o json", name)
		} else if err := c.printText(name); err != nil {
			return err
		}
	}
	return unlisted
}

// printText prints a line of a user's text: unchanged for a script, and without control characters for a terminal.
func (c *call) printText(text string) error {
	if file, ok := c.out.(*os.File); ok {
		if info, err := file.Stat(); err != nil || info.Mode()&os.ModeCharDevice != 0 {
			text = printable(text)
		}
	}
	_, err := fmt.Fprintln(c.out, text)
	return err
}

// printLine prints one of many things that happen: as a line of text, of JSON, or as a document of
// YAML.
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

// printYAML prints JSON as YAML, with the keys in the same order. A YAML parser can't read the JSON,
// because it refuses some characters in strings, and changes others.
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

// nextNode reads a value or a key.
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
	return n, n.Encode(text) // quotes what a parser would take for another type, such as no and 12:30
}
