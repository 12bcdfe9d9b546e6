package config

import (
	"fmt"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/troupe-go/troupe/internal/ops/setting"
	"github.com/troupe-go/troupe/internal/testing/frozen"
)

func TestKeysAndVariablesAreAPI(t *testing.T) {
	root := reflect.TypeFor[Config]()
	lines := keysBelow(root, "", nil)
	for _, s := range forms.settings(root) {
		lines = append(lines, "variable "+prefix+variableOf(s.path))
	}
	frozen.Check(t, "operations/config.txt", lines, *update)
}

// keysBelow describes the keys below a type, including those in lists and tables, and their values.
// A type that contains itself is described once.
func keysBelow(t reflect.Type, above string, enclosing []reflect.Type) (lines []string) {
	if slices.Contains(enclosing, t) {
		return nil
	}
	for _, s := range forms.settings(t) {
		path := above + s.path
		lines = append(lines, "key "+path)
		switch how := forms.styleOf(s.typ); how {
		case array, table:
			path += map[style]string{array: "[]", table: ".NAME"}[how]
			lines = append(append(lines, "key "+path), keysBelow(forms.elementOf(s.typ), path+".", append(slices.Clone(enclosing), t))...)
		case scalar:
			for _, value := range valuesOf(s.typ) {
				lines = append(lines, fmt.Sprintf("key %s takes %s", path, value))
			}
		}
	}
	return lines
}

func valuesOf(t reflect.Type) []string {
	switch {
	case setting.EnumNames(t) != nil:
		return setting.EnumNames(t)
	case t == reflect.TypeFor[time.Duration]():
		return []string{"<duration>"}
	case t == reflect.TypeFor[byteSize]():
		return []string{"<size>"}
	}
	return []string{"<" + t.Kind().String() + ">"}
}
