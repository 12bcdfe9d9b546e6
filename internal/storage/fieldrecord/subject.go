package fieldrecord

import (
	"crypto/sha256"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/storage/fields"
	"github.com/troupe-go/troupe/internal/storage/journals"
	"github.com/troupe-go/troupe/persistence"
)

// Subject is an entity type or a persistent singleton. Each has its own record, so that services and
// roles that share a journal don't affect each other.
type Subject struct {
	Name string
	// State and Event are the types of the behaviour. They are equal for a durable state.
	State, Event reflect.Type
	// Config has the journal. Its ID is set only for a singleton.
	Config persistence.Config[any]
}

// label names s in errors and in the log.
func (s Subject) label() string {
	if s.Config.ID != "" {
		return fmt.Sprintf("singleton %q", s.Name)
	}
	return fmt.Sprintf("entities %q", s.Name)
}

// checkName returns the name under which package persistence looks for the check of s.
func (s Subject) checkName() string {
	if s.Config.ID != "" {
		return s.Config.ID
	}
	return s.Name + "/"
}

// recordID returns the persistence id of the record. A singleton's id is hashed, because it may already
// have the maximum length.
func (s Subject) recordID() string {
	if s.Config.ID != "" {
		sum := sha256.Sum256([]byte(s.Config.ID))
		return fmt.Sprintf("%ssingleton/%x", journals.FieldsPrefix, sum[:16])
	}
	return journals.FieldsPrefix + s.Name
}

// adapting is implemented by the actors of package persistence.
type adapting interface {
	Treatment(*codec.Type) (isAdapted, isDropped bool)
}

// storedTypes returns the registered types whose payloads s may have to decode, except for Troupe's own.
func (s Subject) storedTypes(reg *codec.Registry, layouts *fields.Index) []storedType {
	var others []*codec.Type // the types that aren't known to be stored yet
	for _, name := range reg.Names() {
		if t, err := reg.Named(name); err == nil && t.Name() == name && !strings.HasPrefix(name, "troupe.") {
			others = append(others, t)
		}
	}
	var found []storedType
	// take moves the types that isStored selects to found, together with those that their interfaces may hold.
	var take func(like storedType, isStored func(*codec.Type) bool)
	take = func(like storedType, isStored func(*codec.Type) bool) {
		selected := slices.DeleteFunc(slices.Clone(others), func(t *codec.Type) bool { return !isStored(t) })
		others = slices.DeleteFunc(others, isStored)
		for _, t := range selected {
			outline, interfaces := layouts.Outline(reg, t.Name())
			found = append(found, storedType{t, outline, like.holder, like.isRebuildable})
			for _, held := range interfaces {
				take(storedType{holder: t.Name(), isRebuildable: like.isRebuildable}, fits(held))
			}
		}
	}
	adapters := persistence.New[any, any, any](nil, s.Config).(adapting)
	others = slices.DeleteFunc(others, func(t *codec.Type) bool { _, isDropped := adapters.Treatment(t); return isDropped })
	take(storedType{}, func(t *codec.Type) bool { isAdapted, _ := adapters.Treatment(t); return isAdapted || fits(s.Event)(t) })
	take(storedType{isRebuildable: !s.Config.DeleteEvents}, fits(s.State))
	return slices.DeleteFunc(found, func(t storedType) bool { return len(t.outline.Structs) == 0 })
}

// fits returns a function that reports whether a variable of the type target can hold a registered type.
func fits(target reflect.Type) func(*codec.Type) bool {
	return func(t *codec.Type) bool { return t.GoType().AssignableTo(target) }
}
