package config

import (
	_ "embed" // for the reference
	"reflect"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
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
// in several ways, all are there, switched off by a #. A node behaves the same with the file as without it,
// unless the file overrides a value that the program has set before [Load].
func Reference() string { return allKeys }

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
