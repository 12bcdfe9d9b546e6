package component

import "github.com/troupe-go/troupe/actor"

// builtInSingleton is the registry entry of a singleton that belongs to Troupe itself.
type builtInSingleton struct{}

// MarkBuiltIn records that Troupe runs the named singleton for its own purposes, as it does a shard
// coordinator. The routine start of such a singleton is logged only at debug level. Call
// MarkBuiltIn before starting the singleton.
func MarkBuiltIn(sys *actor.System, singleton string) {
	// If Put fails, the singleton's start is merely logged at a higher level.
	_ = Put(sys, singleton, builtInSingleton{})
}

// IsBuiltIn reports whether [MarkBuiltIn] was called for the named singleton.
func IsBuiltIn(sys *actor.System, singleton string) bool {
	return isMarked[builtInSingleton](sys, singleton)
}

// builtInEntityType is the registry entry of an entity type that belongs to Troupe itself.
type builtInEntityType struct{}

// MarkBuiltInEntityType records that Troupe has started the named entity type for its own purposes,
// as it does for the workers of reminders. The dashboard and "troupe top" show such entities apart
// from the program's. Sagas and the program's daemons aren't built in.
func MarkBuiltInEntityType(sys *actor.System, name string) {
	// If Put fails, the entities are merely counted among the program's.
	_ = Put(sys, name, builtInEntityType{})
}

// IsBuiltInEntityType reports whether [MarkBuiltInEntityType] was called for the named entity type.
func IsBuiltInEntityType(sys *actor.System, name string) bool {
	return isMarked[builtInEntityType](sys, name)
}

// isMarked reports whether the registry for entries of type Mark has an entry with the name.
func isMarked[Mark any](sys *actor.System, name string) bool {
	registry, err := RegistryOf[Mark](sys)
	if err != nil {
		return false
	}
	_, marked := registry.Get(name)
	return marked
}
