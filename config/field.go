package config

import (
	"encoding"
	"reflect"
	"strings"

	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/ops/setting"
	"github.com/troupe-go/troupe/remote"
)

// byteSize is a number of bytes, such as 4MiB.
type byteSize int64

// field is a field of a struct as it is written.
type field struct {
	key     string
	index   []int
	typ     reflect.Type
	name    string // such as "cluster.Config.Seeds"
	builtIn bool   // its struct is Troupe's
	inCode  string // why it can't be written; empty: it can
}

// fieldsOf returns the exported fields of a struct. Embedded structs add theirs.
func fieldsOf(t reflect.Type) (all []field) {
	for i := range t.NumField() {
		f := t.Field(i)
		if !setting.Is(f) {
			continue
		}
		if f.Anonymous && f.Type.Kind() == reflect.Struct {
			for _, inner := range fieldsOf(f.Type) {
				if own, ok := t.FieldByName("EntityTypes"); ok && len(own.Index) == 1 && inner.name == entityTypesField {
					continue // the program had this key first
				}
				inner.index = append([]int{i}, inner.index...)
				all = append(all, inner)
			}
			continue
		}
		name := nameOf(t) + "." + f.Name
		written := field{setting.Key(f.Name), []int{i}, f.Type, name, builtIn(t), inCode[name]}
		switch {
		case secrets[name]:
			written.typ = reflect.TypeFor[secretText]()
		case sizes[name]:
			written.typ = reflect.TypeFor[byteSize]()
		}
		all = append(all, written)
	}
	return all
}

const module = "github.com/troupe-go/troupe/"

func builtIn(t reflect.Type) bool {
	return strings.HasPrefix(t.PkgPath(), module) && !strings.HasSuffix(t.PkgPath(), "_test")
}

// nameOf returns the name of a type with its package, such as "cluster/bootstrap.Config".
func nameOf(t reflect.Type) string {
	name, _, _ := strings.Cut(t.Name(), "[") // without type parameters
	return strings.TrimPrefix(t.PkgPath(), module) + "." + name
}

// style is how values of a type are written.
type style uint8

const (
	unwritten style = iota
	scalar
	array  // a list
	table  // a mapping with keys of the user
	object // a mapping whose keys are fields
	choice // a mapping with one key, which names a form, or just that name
)

func (c catalog) styleOf(t reflect.Type) style {
	switch all := c[t]; {
	case len(all) > 1:
		return choice
	case len(all) == 1:
		return c.styleOf(all[0].written)
	case reflect.PointerTo(t).Implements(reflect.TypeFor[encoding.TextUnmarshaler]()):
		return scalar
	}
	switch t.Kind() {
	case reflect.Bool, reflect.String, reflect.Float32, reflect.Float64,
		reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64,
		reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		return scalar
	case reflect.Struct:
		return object
	case reflect.Slice:
		if c.styleOf(t.Elem()) != unwritten {
			return array
		}
	case reflect.Map:
		if t.Key().Kind() == reflect.String && c.styleOf(t.Elem()) != unwritten {
			return table
		}
	}
	return unwritten
}

// verbatim reports whether the texts of a field stay exactly as they are written. Any character may
// matter in a program's own settings, in a password, and in what nodes compare.
func (f field) verbatim() bool {
	return !f.builtIn || f.name == "persistence/postgres.Database.URL" || strings.HasPrefix(f.name, "cluster/membership.Setting.")
}

// yieldsVariable reports whether a program's own setting gets a variable that names this field too. Programs had such settings before Troupe had the field.
func (f field) yieldsVariable() bool {
	return f.name == "github.com/troupe-go/troupe.StoreSettings.SQL"
}

// branch is a key below a type, and what is written there.
type branch struct {
	key   string
	typ   reflect.Type
	alone bool // it excludes the others
	field field
}

// branches returns the keys below a type. Lists and tables have none of their own.
func (c catalog) branches(t reflect.Type) (all []branch) {
	switch f := c[t]; {
	case len(f) == 1:
		return c.branches(f[0].written)
	case len(f) > 1:
		for _, one := range f {
			all = append(all, branch{key: one.name, typ: one.written, alone: true})
		}
		return all
	}
	if c.styleOf(t) != object {
		return nil
	}
	for _, f := range fieldsOf(t) {
		if (f.inCode == "" || c[f.typ] != nil) && c.styleOf(f.typ) != unwritten {
			all = append(all, branch{key: f.key, typ: f.typ, field: f})
		}
	}
	return all
}

// words are the names of numbers that stand for something.
var words = map[reflect.Type][]string{
	reflect.TypeFor[membership.Compatibility](): {"enforce", "warn", "ignore"},
	reflect.TypeFor[remote.Class]():             {"member", "client", "observer"},
}

var sizes = map[string]bool{
	"actor.Config.MailboxBytes":      true,
	"client.Config.BufferMax":        true,
	"remote.Config.BufferMax":        true,
	"remote.Config.CompressFrom":     true,
	"remote.Config.ControlBufferMax": true,
	"remote.Config.FrameMax":         true,
	"remote.Config.LargeBufferMax":   true,
	"remote.Config.LargeMax":         true,
	"remote.Config.MemoryMax":        true,
}

var addresses = map[string]bool{
	"client.Config.Contacts":    true,
	"cluster.Config.Advertise":  true,
	"cluster.Config.Listen":     true,
	"cluster.Config.OtherZones": true,
	"cluster.Config.Seeds":      true,
	"remote.Config.Advertise":   true,
	"remote.Config.Listen":      true,
}

var secrets = map[string]bool{
	"cluster/bootstrap.Config.Token": true,
	"management.Config.Token":        true,
}

// inCode are fields that can only be set in code, each with the reason. If the program offers a form
// for the type of one, with [As], files can set it, too.
var inCode = map[string]string{
	"actor.Config.Clock":    "code",
	"actor.Config.Executor": "code",
	"actor.Config.Logger":   "the program's logger; see system.logLevels and system.logJSON",
	"actor.Config.Memory":   "code",
	"actor.Config.Observer": "code",
	"actor.Config.Registry": "the types of the program's messages",
	"actor.Config.Tracer":   "code",

	"cluster/bootstrap.Config.Transport": "code",
	"cluster/bootstrap.DNS.Resolver":     "code",

	"cluster/membership.Config.AppVersion": "see cluster.appVersion",
	"cluster/membership.Config.Checks":     "functions",
	"cluster/membership.Config.Cluster":    "see cluster.name",
	"cluster/membership.Config.Rand":       "code",
	"cluster/membership.Config.Roles":      "see cluster.roles",
	"cluster/membership.Config.Seeds":      "see cluster.seeds",
	"cluster/membership.Config.Self":       "see cluster.advertise",

	"cluster/clustermetrics.Config.Sample": "a function",
	"ddata.Config.Store":                   "a store that the program opens",

	"management.Config.Alive":   "functions",
	"management.Config.Journal": "a store that the program opens",
	"management.Config.Metrics": "a function",
	"management.Config.Ready":   "functions",

	"remote.Config.Cluster":        "see cluster.name",
	"remote.Config.IgnoreFailures": "the cluster judges failures itself",
	"remote.Config.Keys":           "come with transport.tls",

	"sharding.Config.Name":     "the name of the program's entities",
	"sharding.Config.New":      "a function",
	"sharding.Config.Options":  "values that contain functions",
	"sharding.Config.Remember": "a store that the program opens",
	"sharding.Config.ShardOf":  "a function",
}
