package setting

import (
	"reflect"
	"strings"
)

// EnumNames returns the names that a configuration file uses for the values 0, 1, 2 and so on of
// the enumeration type t. It returns nil for any other type.
func EnumNames(t reflect.Type) []string {
	// The types are identified by name, because their packages import this one.
	switch strings.TrimPrefix(t.PkgPath(), "github.com/troupe-go/troupe/") + "." + t.Name() {
	case "cluster.Discovery":
		return []string{"none", "database"}
	case "cluster/membership.Compatibility":
		return []string{"enforce", "warn", "ignore"}
	case "remote.Class":
		return []string{"member", "client", "observer"}
	}
	return nil
}
