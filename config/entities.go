package config

import (
	"cmp"
	"maps"
	"reflect"
	"slices"

	"github.com/troupe-go/troupe/sharding"
)

const (
	entityTypesField = "config.Config.EntityTypes"
	entityTypesKey   = "entityTypes"
)

// Entities fills in own, the config of one entity type, for [sharding.Start]. Non-zero fields of
// own take precedence, followed by the section c.EntityTypes[own.Name], and then by c.Sharding. If
// the file explicitly sets a field to zero in the section, the field gets its default, regardless
// of c.Sharding.
//
// Remembered entities don't inherit the passivation settings of c.Sharding. Passivation settings in
// their own section cause an error when the entity type starts. Passivation would also drop the
// states of a type with Backups, so such a type inherits those settings only if c.Sharding sets
// Backups too.
func Entities[M any](own sharding.Config[M], c Config) sharding.Config[M] {
	c.fillEntities(&own, own.Name, &own.Remember)
	return own
}

// fillEntities is the non-generic part of [Entities]. config is a pointer to a sharding.Config, and
// remember points to that config's field Remember.
func (c *Config) fillEntities(config any, name string, remember *sharding.EntityStore) {
	section, general := c.EntityTypes[name], c.Sharding
	for _, field := range c.zeroed[name] {
		reflect.ValueOf(&general).Elem().FieldByName(field).SetZero()
	}
	if general.EntitiesMax == 0 && c.Sharding.EntitiesMax != 0 {
		general.Passivation = nil // the section has removed the limit that the strategy enforces
	}
	if general.Backups == 0 && c.Sharding.Backups != 0 {
		general.AnswerBeforeBackup = false // the section has turned off the backups, without which it is an error
	}
	own, given := reflect.ValueOf(config).Elem(), *remember
	*remember = nil // otherwise fill would skip the section's passivation settings
	fill(own, reflect.ValueOf(section))
	if given != nil {
		*remember = given
	}
	if c.Sharding.Backups == 0 && !own.FieldByName("Backups").IsZero() {
		general.PassivateAfter, general.EntitiesMax, general.Passivation = 0, 0, nil
	}
	fill(own, reflect.ValueOf(general))
}

func isPassivation(field string) bool {
	return field == "PassivateAfter" || field == "EntitiesMax" || field == "Passivation"
}

// remembers reports whether config is a sharding.Config with Remember set.
func remembers(config reflect.Value) bool {
	return nameOf(config.Type()) == "sharding.Config" && !config.FieldByName("Remember").IsNil()
}

// noteZeros records in Config.zeroed which fields the section of the named entity type explicitly
// sets to zero.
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

// config returns the Config inside the struct that is being loaded, or an empty Config if the
// struct contains none.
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
