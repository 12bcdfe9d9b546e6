package config

import (
	"fmt"
	"reflect"
	"strings"

	"github.com/troupe-go/troupe/internal/ops/setting"
)

// value is a node in the tree of parsed settings: a string, a list or a mapping, together with the
// file and line or the environment variable that it was read from.
type value struct {
	source  string // name of the file or environment variable that supplied this setting
	line    int    // line number in the file; 0 for an environment variable
	kind    kind
	text    string
	written string // the string before its ${NAME} references were expanded
	list    []*value
	keys    []string // keys of a mapping, in the order in which they were written
	fields  map[string]*value

	aliased bool // set if a YAML alias refers to this value
	invalid bool // set if the value is empty because of a reported error
}

type kind uint8

const (
	nothing kind = iota // null or absent: the field keeps its current value
	text
	list
	mapping
)

// String describes the kind of value for an error message.
func (k kind) String() string { return [...]string{"nothing", "a text", "a list", "a mapping"}[k] }

func (v *value) at() string {
	if v.line == 0 {
		return v.source
	}
	return fmt.Sprintf("%s:%d", v.source, v.line)
}

// ofVariable reports whether v is a string that was read from an environment variable instead of
// the file.
func (v *value) ofVariable() bool { return v.line == 0 && v.kind == text }

// expanded reports whether the expansion of ${NAME} references has changed v's text.
func (v *value) expanded() bool { return v.text != v.written }

// sets reports whether v changes a field of type t. A null value doesn't, and a reference that
// expands to "" changes only a string field.
func (v *value) sets(t reflect.Type) bool {
	return v.kind != nothing && (v.kind != text || v.text != "" || !v.expanded() || t.Kind() == reflect.String)
}

// withText returns a string value with the text s and the source position of v. s is a part of v's
// text, or a normalized version of it.
func (v *value) withText(s string) *value {
	part := &value{source: v.source, line: v.line, kind: text, text: s, written: s}
	if v.expanded() {
		part.written = v.written
	}
	return part
}

// unquoted returns a copy of the string v without the quotes that an environment file may have left
// around it.
func (v *value) unquoted() *value {
	s, _ := setting.Unquote(setting.Trim(v.text))
	return v.withText(s)
}

// items returns the elements of v as a list. A string is split at commas, and a mapping counts as a
// single element.
func (v *value) items() (all []*value) {
	switch v.kind {
	case nothing:
	case list:
		return v.list
	case mapping:
		single := *v
		return []*value{&single}
	case text:
		for _, item := range setting.SplitList(v.text) {
			item, _ = setting.Unquote(item)
			all = append(all, v.withText(item))
		}
	}
	return all
}

// add adds a key to a mapping, and returns false if it is already there.
func (v *value) add(key string, field *value) bool {
	if v.fields[key] != nil {
		return false
	}
	if v.fields == nil {
		v.fields = map[string]*value{}
	}
	v.keys, v.fields[key] = append(v.keys, key), field
	return true
}

// step is one element of a path through the tree of values: a mapping key or a list index.
type step struct {
	key   string // mapping key; empty if the step is a list index
	index int
	// Set if the mapping key selects one of several exclusive alternatives, such as a downing
	// strategy.
	alone bool
}

// put replaces the value at path below v with leaf, and creates the intermediate lists and mappings
// as needed.
func (v *value) put(path []step, leaf *value) {
	if len(path) == 0 {
		*v = *leaf
		return
	}
	s := path[0]
	if s.key == "" {
		if v.kind != list {
			*v = value{source: leaf.source, kind: list, list: v.items()}
		}
		for len(v.list) <= s.index {
			v.list = append(v.list, &value{source: leaf.source})
		}
		v.list[s.index].put(path[1:], leaf)
		return
	}
	if v.kind != mapping || s.alone && strings.Join(v.keys, " ") != s.key {
		*v = value{source: leaf.source, kind: mapping}
	}
	v.add(s.key, &value{source: leaf.source})
	v.fields[s.key].put(path[1:], leaf)
}

// excludedBy returns the name of an environment variable that conflicts with the setting at path,
// because it has selected a different alternative, such as another downing strategy. It returns ""
// if there is none.
func (v *value) excludedBy(path []step) string {
	if v == nil || len(path) == 0 {
		return ""
	}
	s := path[0]
	if s.key == "" {
		if items := v.items(); s.index < len(items) {
			return items[s.index].excludedBy(path[1:])
		}
		return ""
	}
	chosen := v
	if len(v.keys) == 1 {
		chosen = v.fields[v.keys[0]]
	}
	if s.alone && v.kind != nothing && chosen.line == 0 && plain(v.text+strings.Join(v.keys, " ")) != plain(s.key) {
		return chosen.source
	}
	return v.fields[s.key].excludedBy(path[1:])
}
