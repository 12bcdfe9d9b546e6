package main

import (
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"time"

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
	if t.names != nil {
		_, err := fmt.Fprintln(c.out, strings.Join(t.names, "\n"))
		return err
	}
	for i, line := range t.lines {
		name, _, more := strings.Cut(line, "\t")
		header := i == 0 && name == strings.ToUpper(name) && name != strings.ToLower(name)
		if header || !more || name == "" {
			continue
		}
		if _, err := fmt.Fprintln(c.out, name); err != nil {
			return err
		}
	}
	return nil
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

// printYAML prints JSON as YAML, with the keys in the same order. All JSON is YAML already, and
// only has to change its style.
func printYAML(w io.Writer, body []byte) error {
	var all yaml.Node
	if err := yaml.Unmarshal(body, &all); err != nil {
		return err
	}
	unstyle(&all)
	out := yaml.NewEncoder(w)
	out.SetIndent(2)
	if err := out.Encode(&all); err != nil {
		return err
	}
	return out.Close()
}

func unstyle(n *yaml.Node) {
	n.Style = 0
	for _, inner := range n.Content {
		unstyle(inner)
	}
}
