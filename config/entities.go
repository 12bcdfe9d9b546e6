package config

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/sharding"
)

const (
	entityTypesField = "config.Config.EntityTypes"
	entityTypesKey   = "entityTypes"
)

// Entities completes the config of a type of entities, for [sharding.Start]. What the program says
// in own wins, then the section of own.Name in c.EntityTypes, then c.Sharding. A zero that a file
// has in the section stands for the default, whatever c.Sharding says.
//
// Remembered entities take no settings of passivation from c.Sharding. In the section of their type
// such settings are an error when they start.
func Entities[M any](own sharding.Config[M], c Config) sharding.Config[M] {
	c.fillEntities(&own, own.Name, &own.Remember)
	return own
}

// fillEntities is [Entities] for a pointer to a sharding.Config. remember points to its field Remember.
func (c *Config) fillEntities(config any, name string, remember *sharding.EntityStore) {
	section, general := c.EntityTypes[name], c.Sharding
	for _, field := range c.zeroed[name] {
		reflect.ValueOf(&general).Elem().FieldByName(field).SetZero()
	}
	if general.EntitiesMax == 0 && c.Sharding.EntitiesMax != 0 {
		general.Passivation = nil // the section has lifted the limit that the strategy is for
	}
	own, given := reflect.ValueOf(config).Elem(), *remember
	*remember = nil // so that fill drops nothing of the section
	fill(own, reflect.ValueOf(section))
	if given != nil {
		*remember = given
	}
	fill(own, reflect.ValueOf(general))
}

// CheckEntityTypes returns an error for each section of c.EntityTypes whose type hasn't been started
// on a system, which is how a misspelt name shows. Call it after the last [sharding.Start].
func CheckEntityTypes(sys *actor.System, c Config) error {
	var started []string
	for _, region := range sharding.Regions(sys) {
		started = append(started, region.Name())
	}
	var errs []error
	for _, name := range slices.Sorted(maps.Keys(c.EntityTypes)) {
		if !slices.Contains(started, name) {
			errs = append(errs, fmt.Errorf("%s.%s: no such type of entities has been started; this node has [%s]", entityTypesKey, name, strings.Join(started, ", ")))
		}
	}
	return errors.Join(errs...)
}

func isPassivation(field string) bool {
	return field == "PassivateAfter" || field == "EntitiesMax" || field == "Passivation"
}

// remembers reports whether a struct is the config of remembered entities.
func remembers(config reflect.Value) bool {
	return nameOf(config.Type()) == "sharding.Config" && !config.FieldByName("Remember").IsNil()
}

// noteZeros records the settings that the section of a type of entities sets to zero.
func (d *decoder) noteZeros(name string, section reflect.Value, written *value) {
	c := d.config()
	for _, f := range fieldsOf(section.Type()) {
		v := written.fields[f.key]
		if v == nil || v.kind != text || v.text == "" && v.expanded() || !section.FieldByIndex(f.index).IsZero() {
			continue
		}
		zeroed := map[string][]string{} // copies of the Config share the old map
		maps.Copy(zeroed, c.zeroed)
		zeroed[name] = append(slices.Clone(zeroed[name]), section.Type().FieldByIndex(f.index).Name)
		c.zeroed = zeroed
	}
}

// config returns the Config that is being filled, or an empty one if the struct has none.
func (d *decoder) config() *Config { return cmp.Or(findConfig(d.into), &Config{}) }

func findConfig(in reflect.Value) *Config {
	if in.Type() == reflect.TypeFor[Config]() {
		return in.Addr().Interface().(*Config)
	}
	for f, field := range in.Fields() {
		if (f.IsExported() || f.Anonymous) && field.Kind() == reflect.Struct {
			if c := findConfig(field); c != nil {
				return c
			}
		}
	}
	return nil
}
