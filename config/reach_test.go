package config

import (
	"reflect"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/client"
	"github.com/troupe-go/troupe/client/gateway"
	"github.com/troupe-go/troupe/cluster/clustermetrics"
	"github.com/troupe-go/troupe/ddata"
	"github.com/troupe-go/troupe/internal/ops/setting"
)

// reach visits all structs that can be reached from a type.
type reach struct {
	*testing.T
	seen map[reflect.Type]bool
	used map[string]bool // entries of the tables about fields
}

// hidden matches the names of string fields that hold secrets.
var hidden = regexp.MustCompile(`(Token|Password|Secret)$`)

func (r reach) walk(t reflect.Type) {
	if r.seen[t] {
		return
	}
	r.seen[t] = true
	for _, f := range forms[t] {
		r.walk(f.written)
	}
	switch {
	case forms[t] != nil:
	case t.Kind() == reflect.Slice || t.Kind() == reflect.Map:
		r.walk(t.Elem())
	case forms.styleOf(t) == object:
		for _, f := range fieldsOf(t) {
			r.used[f.name] = true
			if f.inCode != "" {
				continue
			}
			if forms.styleOf(f.typ) == unwritten {
				r.Errorf("%s can't be set by a file: give its type a form in form.go, or add the field to inCode in field.go, with a reason", f.name)
			}
			if f.typ.Kind() == reflect.Uint8 && setting.EnumNames(f.typ) == nil {
				r.Errorf("%s has no names for its values: add them to setting.EnumNames", f.name)
			}
			if hidden.MatchString(f.name) && f.typ.Kind() == reflect.String && !secrets[f.name] {
				r.Errorf("%s seems to be a secret: add it to secrets in field.go", f.name)
			}
			r.walk(f.typ)
		}
	}
}

// Every field that can be set in code can also be set by a file and by a variable, unless a reason is listed.
func TestEverythingCanBeSet(t *testing.T) {
	r := reach{t, map[reflect.Type]bool{}, map[string]bool{}}
	for _, root := range []reflect.Type{
		reflect.TypeFor[Config](),
		// Programs may have these in structs of their own.
		reflect.TypeFor[ddata.Config](), reflect.TypeFor[clustermetrics.Config](), reflect.TypeFor[client.Config](), reflect.TypeFor[gateway.Config](),
	} {
		r.walk(root)
	}
	for name := range inCode {
		require.True(t, r.used[name], "inCode has %s, which is no field", name)
	}
	for name := range sizes {
		require.True(t, r.used[name], "sizes has %s, which is no field", name)
	}
	for name := range addresses {
		require.True(t, r.used[name], "addresses has %s, which is no field", name)
	}
	for name := range secrets {
		require.True(t, r.used[name], "secrets has %s, which is no field", name)
	}
	variables := map[string]string{}
	for _, s := range forms.settings(reflect.TypeFor[Config]()) {
		v := variableOf(s.path)
		require.Empty(t, variables[v], "two settings have the variable %s", v)
		variables[v] = s.path
	}
}
