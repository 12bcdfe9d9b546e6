package config

import (
	"fmt"
	"reflect"
	"strings"

	"github.com/troupe-go/troupe/internal/ops/setting"
)

// value is what a file or a variable says about a setting.
type value struct {
	source  string // the file or the variable
	line    int    // in the file; 0 for a variable
	kind    kind
	text    string
	written string // the text before its references were expanded
	list    []*value
	keys    []string // of a mapping, in their order
	fields  map[string]*value

	aliased bool // it has an anchor that an alias uses
	invalid bool // it has nothing because of an error, which is reported
}

type kind uint8

const (
	nothing kind = iota // the setting keeps what it has
	text
	list
	mapping
)

// String says what a value is, for an error.
func (k kind) String() string { return [...]string{"nothing", "a text", "a list", "a mapping"}[k] }

func (v *value) at() string {
	if v.line == 0 {
		return v.source
	}
	return fmt.Sprintf("%s:%d", v.source, v.line)
}

// ofVariable reports whether a value is the whole text of a variable.
func (v *value) ofVariable() bool { return v.line == 0 && v.kind == text }

// expanded reports whether a text has the value of a variable in it.
func (v *value) expanded() bool { return v.text != v.written }

// sets reports whether a value sets a field of a type. A reference to an empty variable sets only a string.
func (v *value) sets(t reflect.Type) bool {
	return v.kind != nothing && (v.kind != text || v.text != "" || !v.expanded() || t.Kind() == reflect.String)
}

// withText returns a part of a text, or its cleaned form, at the same place.
func (v *value) withText(s string) *value {
	part := &value{source: v.source, line: v.line, kind: text, text: s, written: s}
	if v.expanded() {
		part.written = v.written
	}
	return part
}

// unquoted returns a text without the quotes that an environment file has left around it.
func (v *value) unquoted() *value {
	s, _ := setting.Unquote(setting.Trim(v.text))
	return v.withText(s)
}

// items returns a value as a list. A text has items with commas; any other value is a single item.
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

// step leads from a value into it.
type step struct {
	key   string // of a mapping; "": an item of a list
	index int
	alone bool // the mapping has this key only, because it is a choice
}

// put replaces what is at the end of a path, and makes the values on the way.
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

// excludedBy returns a variable that has chosen another alternative on the way to a setting, or "".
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
