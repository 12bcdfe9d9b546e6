package component

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"sync"

	"github.com/troupe-go/troupe/actor"
)

// Registry holds the components of type T of one system. It is safe for concurrent use, and
// readers don't wait for a start that is in progress.
type Registry[T any] struct {
	starting sync.Mutex
	entries  sync.Map // entry[T] of each component, by name
}

type entry[T any] struct {
	component T
	settings  Settings
}

// Settings holds the configuration that must match if a component is started twice under the same
// name.
type Settings struct {
	Messages reflect.Type // the type of the component's messages
	Config   string       // the component's settings, except its message type, as text
}

// RegistryOf returns the system's registry for T.
func RegistryOf[T any](sys *actor.System) (*Registry[T], error) {
	return actor.Extension(sys, func(*actor.System) (*Registry[T], error) { return &Registry[T]{}, nil })
}

// All returns the system's components of type T, sorted by name.
func All[T any](sys *actor.System) []T {
	r, err := RegistryOf[T](sys)
	if err != nil {
		return nil
	}
	byName := map[string]T{}
	r.entries.Range(func(name, e any) bool { //det:ok sorted below
		byName[name.(string)] = e.(entry[T]).component
		return true
	})
	var all []T
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		all = append(all, byName[name])
	}
	return all
}

// Put adds a component to the system's registry, or replaces the component of that name.
func Put[T any](sys *actor.System, name string, component T) error {
	r, err := RegistryOf[T](sys)
	if err == nil {
		r.entries.Store(name, entry[T]{component: component})
	}
	return err
}

// Remove removes a component from the system's registry.
func Remove[T any](sys *actor.System, name string) {
	if r, err := RegistryOf[T](sys); err == nil {
		r.entries.Delete(name)
	}
}

// Get returns the component that is registered under name, and whether there is one.
func (r *Registry[T]) Get(name string) (component T, ok bool) {
	e, ok := r.entries.Load(name)
	if !ok {
		return component, false
	}
	return e.(entry[T]).component, true
}

// Start returns the component that is registered under name, and calls start to create it if there
// is none. It fails if the existing component has settings other than s. If start fails, the name
// remains free.
func (r *Registry[T]) Start(name string, s Settings, start func() (T, error)) (T, error) {
	var none T
	r.starting.Lock()
	defer r.starting.Unlock()
	if found, ok := r.entries.Load(name); ok {
		switch e := found.(entry[T]); {
		case e.settings.Messages != s.Messages:
			return none, fmt.Errorf("it is started already, with messages of type %v in place of %v", e.settings.Messages, s.Messages)
		case e.settings.Config != s.Config:
			return none, fmt.Errorf("it is started already, with other settings: %s in place of %s", e.settings.Config, s.Config)
		default:
			return e.component, nil
		}
	}
	component, err := start()
	if err != nil {
		return none, err
	}
	r.entries.Store(name, entry[T]{component, s})
	return component, nil
}
