package config

import (
	"cmp"
	_ "embed" // for the reference
	"fmt"
	"reflect"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/internal/setting"
	"github.com/troupe-go/troupe/management"
	"github.com/troupe-go/troupe/sharding"
)

// Config has the settings of a node. Embed it in a struct of your own to have more settings in
// the same file.
type Config struct {
	// System configures the actor system, for [actor.NewSystem].
	System actor.Config
	// Cluster configures this node of the cluster, for [cluster.Start].
	Cluster cluster.Config
	// Management configures access over HTTP, for [management.Start].
	Management management.Config
	// Sharding has what all types of entities have in common. See [Or].
	Sharding sharding.Config[any]
	// EntityTypes has a section for each type of entities that differs from Sharding, by the type's
	// name. A section has the keys of Sharding, and takes from Sharding what it doesn't mention.
	// The program applies it with config.Entities.
	EntityTypes map[string]sharding.Config[any]

	zeroed map[string][]string // by type of entities: the fields that its section sets to zero
}

//go:embed reference.yaml
var allKeys string

// Reference returns a file with all keys, their defaults and comments. Of values that can be written
// in several ways, all are there, switched off by a #.
func Reference() string { return allKeys }

// Load sets the fields of a struct, usually a [Config], from a YAML file and then from the
// environment variables that begin with TROUPE_. Without a file name, it only does the latter.
// What neither mentions stays as it is. The keys are the names of the fields; the file
// reference.yaml in this package has all of them. more are further forms of values, such as leases
// in PostgreSQL; see [As].
//
// The error names everything that is wrong, with file and line or the variable, and into is
// then of no use. Secrets appear in no error. Load reads the files that settings refer to, such
// as keys, and blocks meanwhile. No file may be larger than 1 MiB.
func Load(file string, into any, more ...Form) error {
	d, err := load(file, into, more)
	if err != nil {
		return err
	}
	return d.report()
}

// Check is [Load] for settings that are complete: it also reports what [actor.NewSystem],
// [cluster.Start], [management.Start] and [sharding.Start] would refuse if the program added
// nothing, such as an exposed address without a secret. It starts no node, so it can't tell whether
// a port is free.
func Check(file string, into any, more ...Form) error {
	d, err := load(file, into, more)
	if err != nil {
		return err
	}
	d.checkStart(&value{source: cmp.Or(file, "environment")})
	return d.report()
}

func load(file string, into any, more []Form) (*decoder, error) {
	root := reflect.ValueOf(into)
	if root.Kind() != reflect.Pointer || root.IsNil() || root.Elem().Kind() != reflect.Struct {
		return nil, fmt.Errorf("config.Load into a %T: want a pointer to a struct", into)
	}
	d := newDecoder(forms.with(more), into)
	all := &value{source: file}
	if file != "" {
		content, err := setting.ReadFile(file)
		if err != nil {
			return nil, fmt.Errorf("read configuration: %w", err)
		}
		doc := document{source: file, lines: true, secrets: &d.secrets}
		all = doc.parse(content)
		d.errs = append(d.errs, doc.errs...)
	}
	if all.kind == nothing {
		all.kind = mapping
	}
	if all.kind == mapping {
		d.override(all)
	}
	d.decode(d.into, d.root, all, "")
	return d, nil
}

// Or returns first with the fields of second where its own are zero, also inside of structs and
// maps. Fields that second doesn't have with the same type stay as they are. So a program can
// write down what it decides, and leave the rest to a file.
//
// Remembered entities run until they stop themselves, so a [sharding.Config] with Remember takes no
// settings of passivation. [Entities] also applies the section of the entities' type.
func Or[T, U any](first T, second U) T {
	if to, from := reflect.ValueOf(&first).Elem(), reflect.ValueOf(second); to.Kind() == reflect.Struct && from.Kind() == reflect.Struct {
		fill(to, from)
	}
	return first
}

func fill(to, from reflect.Value) {
	for i := range to.NumField() {
		name, mine := to.Type().Field(i).Name, to.Field(i)
		other := from.FieldByName(name)
		if !mine.CanSet() || !other.IsValid() || other.Type() != mine.Type() || isPassivation(name) && remembers(to) {
			continue
		}
		switch {
		case mine.IsZero():
			mine.Set(other)
		case mine.Kind() == reflect.Struct:
			fill(mine, other)
		case mine.Kind() == reflect.Map:
			mine.Set(union(mine, other))
		}
	}
}

// union returns a map with the entries of both. Those of first win.
func union(first, second reflect.Value) reflect.Value {
	all := reflect.MakeMap(first.Type())
	for _, m := range []reflect.Value{second, first} {
		for entries := m.MapRange(); entries.Next(); {
			all.SetMapIndex(entries.Key(), entries.Value())
		}
	}
	return all
}
