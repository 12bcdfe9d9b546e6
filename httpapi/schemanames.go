package httpapi

import (
	"cmp"
	"fmt"
	"log/slog"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/danielgtaylor/huma/v2"
)

var notInSchemaName = regexp.MustCompile(`[^A-Za-z0-9_]`)

// schemaNames assigns the names of a document's schemas, after which generators name their types.
type schemaNames struct {
	chosen map[reflect.Type]string // Config.SchemaNames
	owners map[string]reflect.Type // the type for which each name is used or reserved
	log    *slog.Logger
}

// newSchemaNames checks the names that the program has chosen, and reserves them, so that another
// type can't take one by appearing earlier.
func newSchemaNames(chosen map[reflect.Type]string, log *slog.Logger) (*schemaNames, error) {
	n := &schemaNames{chosen: chosen, owners: map[string]reflect.Type{}, log: log}
	byName := func(a, b reflect.Type) int { return cmp.Compare(fmt.Sprint(a), fmt.Sprint(b)) }
	for _, t := range slices.SortedFunc(maps.Keys(chosen), byName) {
		name := chosen[t]
		if t == nil || t.Kind() != reflect.Struct || name == "" || notInSchemaName.MatchString(name) {
			return nil, fmt.Errorf("the SchemaNames map %v to %q: want a struct type, and a name of letters, digits and underscores", t, name)
		}
		for _, name := range []string{name, inputName(name)} {
			if other := n.owners[name]; other != nil && other != t {
				return nil, fmt.Errorf("the SchemaNames give both %v and %v the schema %s: choose another name for one", other, t, name)
			}
			n.owners[name] = t
		}
	}
	return n, nil
}

// inputName returns the name of a type's schema for requests.
func inputName(name string) string { return strings.TrimSuffix(name, "Input") + "Input" }

// add stores the schema of t under an unused name, and returns that name. hint is the name to use
// if t has none.
func (s *schemas) add(t reflect.Type, hint string, schema *huma.Schema) string {
	n, t := s.namer, withoutPointers(t)
	base := cmp.Or(n.chosen[t], notInSchemaName.ReplaceAllString(huma.DefaultSchemaNamer(t, hint), ""), "Object")
	if s.forRequests {
		base = inputName(base)
	}
	name := base
	for i := 2; s.Map()[name] != nil || n.owners[name] != nil && n.owners[name] != t; i++ {
		name = fmt.Sprint(base, i)
	}
	if other := n.owners[base]; other != nil && other != t {
		n.log.Warn("two types have the same name, so one gets a number in the OpenAPI document, which may change with the order of the routes: "+
			"choose a name in httpapi.Config.SchemaNames", "schema", name, "type", typeName(t), "other", typeName(other))
	}
	s.Map()[name], n.owners[name] = schema, t
	return name
}

// typeName returns the name of t with its full import path, since packages may share a name too.
func typeName(t reflect.Type) string {
	if t.Name() == "" {
		return t.String()
	}
	return t.PkgPath() + "." + t.Name()
}
