package main

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v3"
)

var oddTexts = []string{"order\u00a017", "می\u200cروم", "a\tb", "\x7f\x1b[0m", "\u0085\u2028\ufeff", "👩\u200d🔧", " no ", "no", "12:30", "1e3", "<<", "null"}

func TestNamesForScriptsAreUnchanged(t *testing.T) {
	var explicit, firstColumn table
	firstColumn.add("KEY", "TYPE")
	for _, text := range oddTexts {
		explicit.name(text)
		firstColumn.add(text, "counter")
	}
	for _, names := range []*table{&explicit, &firstColumn} {
		var out bytes.Buffer
		c := &call{shell: shell{out: &out}, options: options{output: "name"}}
		names.add("two\nlines", "counter")
		if names == &explicit {
			names.name("two\nlines")
		}
		require.ErrorContains(t, c.print(names), `"two\nlines" is left out`)
		require.Equal(t, strings.Join(oddTexts, "\n")+"\n", out.String())
	}
}

func TestYAMLHasTheSameValuesAsJSON(t *testing.T) {
	want := map[string]any{"number": 1.5, "whole": 3, "none": nil, "flag": true, "empty": []any{}, "": "", "lines": "\n a\n"}
	for _, text := range oddTexts {
		want[text] = []any{text}
	}
	body, err := json.Marshal(want)
	require.NoError(t, err)
	var out bytes.Buffer
	require.NoError(t, printYAML(&out, body))
	var got map[string]any
	require.NoError(t, yaml.Unmarshal(out.Bytes(), &got))
	require.Equal(t, want, got)
}
