package config

import (
	"fmt"
	"reflect"
	"strings"

	"github.com/troupe-go/troupe/cluster/bootstrap"
	"github.com/troupe-go/troupe/internal/ops/setting"
)

// list decodes v into the slice to. A single value counts as a list of one item, and a string may
// contain several items separated by commas.
func (d *decoder) list(to reflect.Value, t reflect.Type, v *value, path string) {
	var items []*value
	switch {
	case v.kind == text && d.forms.isSecret(t.Elem()) && !strings.Contains(v.text, ","):
		items = []*value{v} // keep the secret's line break; see secret.read
	case v.kind == text && v.expanded():
		items = v.unquoted().items()
	default:
		items = v.items()
	}
	items = d.splitItems(t, items, path)
	all := reflect.MakeSlice(to.Type(), len(items), len(items))
	for i, item := range items {
		if item.kind == nothing && !item.invalid {
			d.fail(item, "%s[%d] is empty", path, i)
		}
		d.decode(all.Index(i), t.Elem(), item, fmt.Sprintf("%s[%d]", path, i))
	}
	to.Set(all)
}

// splitItems flattens a list setting of type t, by splitting each item whose text holds several
// values, as "${SEEDS}" may after expansion. It records an error for the key path if a variable
// supplies a single role that might be meant as several, such as "a b".
func (d *decoder) splitItems(t reflect.Type, items []*value, path string) (all []*value) {
	roles := d.field.name == "cluster.Config.Roles"
	for _, item := range items {
		switch {
		case item.kind != text || d.forms.styleOf(t.Elem()) != scalar || d.field.verbatim() && isText(t.Elem()):
			all = append(all, item)
		case item.written != "" && (addresses[d.field.name] || t == reflect.TypeFor[bootstrap.Static]()):
			for _, addr := range setting.Addresses(item.text) {
				all = append(all, item.withText(addr))
			}
		case item.expanded() || roles && strings.Contains(item.text, ","):
			all = append(all, item.unquoted().items()...)
		default:
			all = append(all, item)
		}
	}
	if roles && len(all) == 1 && (all[0].line == 0 || all[0].expanded()) && strings.ContainsAny(all[0].text, " \t;") {
		d.fail(all[0], "%s %.100q can mean one role or several: separate roles with commas, or write a role with a space into the file", path, all[0].written)
	}
	return all
}
