package frozen

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// Check compares lines with a record, whose name is relative to the folder api. With update, Check
// records additions. A change that breaks released programs fails the test in either mode.
func Check(t *testing.T, record string, lines []string, update bool) {
	t.Helper()
	dir, err := os.Getwd()
	for ; err == nil; dir = filepath.Dir(dir) {
		if _, missing := os.Stat(filepath.Join(dir, "go.work")); missing == nil {
			break
		}
		if dir == filepath.Dir(dir) {
			t.Skip("the records are checked in a clone of the repository")
		}
	}
	if err == nil {
		err = check(filepath.Join(dir, "api", filepath.FromSlash(record)), lines, update)
	}
	if err != nil {
		t.Errorf("api/%s: %v", record, err)
	}
}

func check(file string, lines []string, update bool) error {
	lines = slices.Compact(slices.Sorted(slices.Values(lines)))
	text, err := os.ReadFile(file)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	recorded := strings.FieldsFunc(string(text), func(r rune) bool { return r == '\n' || r == '\r' })
	removed, added := without(recorded, lines), without(lines, recorded)
	switch demands := newDemands(recorded, added); {
	case len(removed) > 0:
		return fmt.Errorf("these were removed or changed, which breaks released programs:\n\t%s\n"+
			"Keep them, mark them as deprecated, and add the new form. Delete a line by hand only if it was never on main",
			strings.Join(removed, "\n\t"))
	case len(demands) > 0:
		return fmt.Errorf("these methods were added to interfaces that users implement, which breaks released programs:\n\t%s\n"+
			"Declare a second, optional interface instead", strings.Join(demands, "\n\t"))
	case update:
		if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
			return err
		}
		return os.WriteFile(file, []byte(strings.Join(lines, "\n")+"\n"), 0o644)
	case len(added) > 0:
		return fmt.Errorf("these are new:\n\t%s\nIf users need them for good, record them with make api", strings.Join(added, "\n\t"))
	}
	return nil
}

func without(lines, others []string) []string {
	return slices.DeleteFunc(slices.Clone(lines), func(line string) bool { return slices.Contains(others, line) })
}

var (
	// openInterface matches the line of an interface that has no unexported method.
	openInterface = regexp.MustCompile(`^type (\w+)(?:\[.*\])? interface$`)
	// interfaceMethod matches the line of a method of an interface.
	interfaceMethod = regexp.MustCompile(`^type (\w+) interface, \w+\(`)
)

// newDemands returns the added lines that are methods of recorded interfaces that users can implement.
func newDemands(recorded, added []string) (demands []string) {
	open := map[string]bool{}
	for _, line := range recorded {
		if m := openInterface.FindStringSubmatch(line); m != nil {
			open[m[1]] = true
		}
	}
	for _, line := range added {
		if m := interfaceMethod.FindStringSubmatch(line); m != nil && open[m[1]] {
			demands = append(demands, line)
		}
	}
	return demands
}
