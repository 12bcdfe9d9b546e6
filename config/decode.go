package config

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync"

	"github.com/rs/zerolog"

	"github.com/troupe-go/troupe/internal/ops/setting"
	"github.com/troupe-go/troupe/remote"
	"github.com/troupe-go/troupe/remote/transport"
)

// decoder copies a tree of parsed values into a config struct, and collects the errors and
// warnings.
type decoder struct {
	forms    catalog
	into     reflect.Value
	root     reflect.Type // type of the struct that is being loaded
	all      func() []keyPath
	errs     []error
	warnings []string
	leaves   []leaf
	field    field    // struct field whose value is being decoded
	failed   []string // Go names of the fields left unset because of an error
	blamed   []leaf   // config fields whose values have already been reported as failing validation
	secrets  redactor
	keys     map[*transport.TLS]*transport.Keys

	emptyVariables []emptyVariable
}

// emptyVariable is an environment variable that would set a key, but has no effect because it is empty.
type emptyVariable struct{ name, key string }

func newDecoder(forms catalog, into any) *decoder {
	v := reflect.ValueOf(into).Elem()
	all := sync.OnceValue(func() []keyPath { return forms.settings(v.Type()) })
	return &decoder{forms: forms, into: v, root: v.Type(), all: all, keys: map[*transport.TLS]*transport.Keys{}}
}

// leaf is a struct field that the file or an environment variable has set, together with its key
// and the source of its value.
type leaf struct {
	path  string
	from  *value
	field reflect.Value
	name  string // Go name of the field, such as "Seeds"
}

// isSet reports whether the source gives the field a value, as opposed to leaving its key empty.
func (l leaf) isSet() bool { return l.from.sets(l.field.Type()) }

func (d *decoder) fail(v *value, format string, args ...any) {
	d.errs = append(d.errs, problem{v, fmt.Sprintf(format, args...)})
}

// warn records a warning about an environment variable that is probably a mistake. A warning
// doesn't prevent the node from starting.
func (d *decoder) warn(variable *value, format string, args ...any) {
	d.warnings = append(d.warnings, oneLine(problem{variable, fmt.Sprintf(format, args...)}.Error()))
}

// decode stores the parsed value v in to. t determines the syntax: it is the type of to, or a
// substitute such as byteSize. path is the configuration key, for error messages.
func (d *decoder) decode(to reflect.Value, t reflect.Type, v *value, path string) {
	if !v.sets(t) {
		return
	}
	if all := d.forms[t]; len(all) > 0 {
		d.form(to, all, v, path)
		return
	}
	how := d.forms.styleOf(t)
	if want := (map[style]kind{scalar: text, table: mapping, object: mapping})[how]; how != array && v.kind != want {
		fix := ""
		if v.kind == text && strings.ContainsAny(v.written, ":=") && v.line > 0 {
			fix = "; write a colon and a space between a key and its value"
		}
		d.fail(v, "%s is %s: want %s%s", cmp.Or(path, "the file"), v.kind, want, fix)
		return
	}
	switch how {
	case scalar:
		d.scalar(to, t, v, path)
	case array:
		d.list(to, t, v, path)
	case table:
		d.table(to, t, v, path)
	case object:
		d.object(to, t, v, path)
	}
}

// table decodes the mapping v into the Go map to. Existing entries are kept, and merged with the
// entries of v that have the same key.
func (d *decoder) table(to reflect.Value, t reflect.Type, v *value, path string) {
	all := union(to, to)
	for _, key := range v.keys {
		at := reflect.ValueOf(key).Convert(t.Key())
		entry, written := reflect.New(t.Elem()).Elem(), v.fields[key]
		if t.Elem() == reflect.TypeFor[zerolog.Level]() && written.text == "" && written.kind <= text {
			continue // the zero level is debug, not "no level"
		}
		if had := all.MapIndex(at); had.IsValid() {
			entry.Set(had)
		}
		d.inside(func() { d.decode(entry, t.Elem(), written, path+"."+key) })
		if d.field.name == entityTypesField {
			d.noteZeros(key, entry, written)
		}
		all.SetMapIndex(at, entry)
	}
	to.Set(all)
}

// inside calls decode, and then removes the fields that it has set from d.leaves, the list of
// configured fields. Use it when decoding into a temporary value, such as a map entry: once that
// value has been copied, changing its fields through the list would have no effect.
func (d *decoder) inside(decode func()) {
	n := len(d.leaves)
	decode()
	d.leaves = d.leaves[:n]
}

func (d *decoder) object(to reflect.Value, t reflect.Type, v *value, path string) {
	n, enclosing := len(d.leaves), d.field
	defer func() { d.field = enclosing }()
	known := d.forms.branches(t)
	for _, key := range v.keys {
		written := v.fields[key]
		i := slices.IndexFunc(known, func(b branch) bool { return b.key == key })
		if i < 0 {
			if definesAnchors := path == "" && (written.aliased || strings.HasPrefix(key, "x-")); !definesAnchors {
				d.unknown(t, written, path, key)
			}
			continue
		}
		b, failed := known[i], len(d.errs)
		l := leaf{join(path, key), written, to.FieldByIndex(b.field.index), b.field.name[strings.LastIndex(b.field.name, ".")+1:]}
		d.field = b.field
		d.decode(l.field, b.typ, written, l.path)
		switch {
		case d.forms.styleOf(b.typ) == object && d.forms[b.typ] == nil:
		case len(d.errs) > failed || written.invalid:
			d.failed = append(d.failed, l.name)
		default:
			d.leaves = append(d.leaves, l)
		}
	}
	if c, ok := to.Addr().Interface().(*remote.Config); ok {
		d.watchKeys(c)
	}
	d.check(to, slices.Clone(d.leaves[n:]))
}

func join(path, key string) string { return strings.TrimPrefix(path+"."+key, ".") }

// form decodes v into the field to, whose type isn't plain data but, for example, an interface. all
// lists the ways in which a configuration file can specify such a value; if there are several, v
// must select one by name.
func (d *decoder) form(to reflect.Value, all []form, v *value, path string) {
	f := all[0]
	if len(all) > 1 {
		i, inner := choose(all, v)
		if i < 0 {
			var names []string
			for _, one := range all {
				names = append(names, one.name)
			}
			d.fail(v, "%s: want one of %s", path, strings.Join(names, ", "))
			return
		}
		f, v, path = all[i], inner, join(path, all[i].name)
	}
	written := f.begin(to)
	failed := len(d.errs)
	if s, ok := written.Interface().(*secret); ok && v.kind == text {
		s.given = v.text
		if v.ofVariable() {
			d.secrets.add(v.text, hiddenText)
		} else {
			d.fail(v, "%s has the secret itself: write {file: …} or {variable: …}, which say where it is", path)
		}
	} else {
		d.inside(func() { d.decode(written.Elem(), f.written, v, path) })
	}
	if len(d.errs) > failed {
		return
	}
	result, err := f.end(d, written)
	if err != nil {
		d.fail(v, "%s: %s", path, err)
		return
	}
	to.Set(reflect.ValueOf(result).Convert(to.Type()))
}

// choose determines which of a setting's alternatives, such as the downing strategies, the parsed
// value v names. It returns that alternative's index in all, or -1 if there is none, and the
// settings that v has below the name.
func choose(all []form, v *value) (int, *value) {
	name, inner := setting.Trim(v.text), (*value)(nil)
	if v.kind == mapping && len(v.keys) == 1 {
		name, inner = v.keys[0], v.fields[v.keys[0]]
	}
	if inner == nil || inner.kind == nothing { // the form's name alone, without settings
		inner = &value{source: v.source, line: v.line, kind: mapping}
	}
	i := slices.IndexFunc(all, func(f form) bool { return f.name == name })
	if i < 0 { // as logs and Akka spell it: keep-majority, down-all
		i = slices.IndexFunc(all, func(f form) bool { return plain(f.name) == plain(strings.TrimPrefix(name, "down-")) })
	}
	return i, inner
}

func (d *decoder) unknown(t reflect.Type, v *value, path, key string) {
	// Don't quote the key: it may be the secret.
	if t == reflect.TypeFor[secret]() && distance(key, nearest(key, []string{"file", "variable"})) > maxTypos {
		d.fail(v, "%s has an unknown key: want file or variable, which say where the secret is", path)
		return
	}
	// Truncate the key: the remainder may be a secret.
	if end := strings.IndexAny(key, ":= "); end > 0 && v.kind == nothing {
		d.fail(v, "unknown key %s…: write a colon and a space between a key and its value", join(path, key[:end]))
		return
	}
	if first, rest, dotted := strings.Cut(key, "."); dotted && slices.ContainsFunc(d.all(), func(s keyPath) bool { return s.path == join(path, key) }) {
		d.fail(v, "unknown key %s: write %s indented below %s", join(path, key), rest, first)
		return
	}
	key = fmt.Sprintf("%.100s", key)
	var names []string
	for _, f := range fieldsOf(t) {
		if f.key == key && f.inCode != "" {
			d.fail(v, "%s can only be set in code: %s", join(path, key), f.inCode)
			return
		}
	}
	for _, b := range d.forms.branches(t) {
		names = append(names, b.key)
	}
	meant := nearest(key, names)
	if meant == "" || distance(plain(key), plain(meant)) > maxTypos { // wrong indentation is more likely
		if i := slices.IndexFunc(d.all(), func(s keyPath) bool { return s.path[strings.LastIndex(s.path, ".")+1:] == key }); i >= 0 {
			meant = d.all()[i].path
		}
	}
	if meant != "" {
		d.fail(v, "unknown key %s: do you mean %s?", join(path, key), meant)
		return
	}
	d.fail(v, "unknown key %s: known are %s", join(path, key), strings.Join(names, ", "))
}
