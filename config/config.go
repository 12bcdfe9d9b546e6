package config

import (
	_ "embed" // for the reference
	"reflect"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/management"
	"github.com/troupe-go/troupe/sharding"
)

// Config holds the settings of a node. Embed it in a struct of your own to keep more settings in
// the same file.
type Config struct {
	// System configures the actor system, for [actor.NewSystem].
	System actor.Config
	// Cluster configures this node of the cluster, for [cluster.Start].
	Cluster cluster.Config
	// Management configures the HTTP management API, for [management.Start].
	Management management.Config
	// Sharding holds the sharding settings that apply to all entity types. See [Or].
	Sharding sharding.Config[any]
	// EntityTypes overrides Sharding for individual entity types, by the type's name. Each section
	// accepts the same keys as Sharding, and inherits the values that it doesn't set. The program
	// applies a section by calling config.Entities.
	EntityTypes map[string]sharding.Config[any]

	// zeroed lists, for each entity type, the fields that its section explicitly sets to zero.
	// These fields don't inherit from Sharding.
	zeroed map[string][]string
	// proofOfDeathOff is set if the file or a variable has set Cluster.ProofOfDeath to false, which
	// the field alone can't distinguish from its zero value.
	proofOfDeathOff bool
}

// AllowsProofOfDeath reports whether a program may turn c.Cluster.ProofOfDeath on by default. It
// returns false if [Load] has read the value false for that field from the file or a variable.
func AllowsProofOfDeath(c Config) bool { return !c.proofOfDeathOff }

//go:embed reference.yaml
var allKeys string

// Reference returns the text of a YAML file that lists all keys with their defaults and comments.
// Where a setting has several alternatives, all of them are listed, commented out. Loading the file
// doesn't change a node's behaviour, unless the file overrides a value that the program has set
// before [Load].
func Reference() string { return allKeys }

// Or returns a copy of the struct first, with each zero field replaced by the field of the same
// name and type in second. Nested structs are merged recursively, and maps by key. A program can
// thus set some fields in code, and leave the others to a file.
//
// If first is a [sharding.Config] with Remember, the passivation settings aren't copied, because
// remembered entities run until they stop themselves. Use [Entities] to apply the entity type's own
// section as well.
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

// union returns a new map with the entries of first and second. If both contain a key, the value
// from first is used.
func union(first, second reflect.Value) reflect.Value {
	all := reflect.MakeMap(first.Type())
	for _, m := range []reflect.Value{second, first} {
		for entries := m.MapRange(); entries.Next(); {
			all.SetMapIndex(entries.Key(), entries.Value())
		}
	}
	return all
}
