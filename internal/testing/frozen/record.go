package frozen

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// Check fails the test if lines, which describe the current API, differ from the file named record
// in the folder api. If update is true, Check rewrites the file instead, or deletes it if lines is
// empty. In either mode the test fails if the change would break programs written for the newest
// release, unless the file api/removed lists it.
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
		err = check(filepath.Join(dir, "api"), record, lines, update)
	}
	if err != nil {
		t.Errorf("api/%s: %v", record, err)
	}
}

func check(folder, record string, lines []string, update bool) error {
	lines = slices.Compact(slices.Sorted(slices.Values(lines)))
	file := filepath.Join(folder, filepath.FromSlash(record))
	recorded, err := recordedLines(folder, record)
	if err != nil {
		return err
	}
	removals, err := ReadRemovals(folder)
	if err != nil {
		return err
	}
	withdrawn, added := without(recorded, lines), without(lines, recorded)
	if len(withdrawn)+len(added) > 0 {
		released, unknown := releasedLines(folder, record)
		if unknown != nil {
			released = recorded
		}
		if err := breaks(record, released, lines, removals); err != nil {
			return errors.Join(err, unknown)
		}
	}
	switch {
	case update && len(lines) == 0:
		return os.RemoveAll(file)
	case update:
		if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
			return err
		}
		return os.WriteFile(file, []byte(strings.Join(lines, "\n")+"\n"), 0o644)
	case len(withdrawn) > 0:
		return fmt.Errorf("these were removed or changed:\n\t%s\nThey are unreleased or listed in api/removed, so withdraw them with make api",
			strings.Join(withdrawn, "\n\t"))
	case len(added) > 0:
		return fmt.Errorf("these are new:\n\t%s\nIf users need them, record them with make api", strings.Join(added, "\n\t"))
	}
	return nil
}

// breaks returns an error if the current API, described by lines, would break a program written for
// the API described by released, in a way that removals doesn't list.
func breaks(record string, released, lines []string, removals Removals) error {
	var removed []string
	for _, line := range without(released, lines) {
		if !removals.Accepts(record, line) {
			removed = append(removed, record+": "+line)
		}
	}
	if len(removed) > 0 {
		return fmt.Errorf("these were removed or changed, which breaks released programs:\n\t%s\n"+
			"Keep them. If the change is intended, add these lines to api/removed, and run make api", strings.Join(removed, "\n\t"))
	}
	if methods := newInterfaceMethods(released, without(lines, released)); len(methods) > 0 {
		return fmt.Errorf("these methods were added to interfaces that users implement, which breaks released programs:\n\t%s\n"+
			"Declare a second, optional interface instead", strings.Join(methods, "\n\t"))
	}
	return nil
}

// recordedLines returns the lines of the file record in folder, or none if there is no such file.
func recordedLines(folder, record string) ([]string, error) {
	text, err := os.ReadFile(filepath.Join(folder, filepath.FromSlash(record)))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return split(text), err
}

// releasedLines returns the lines that the file record had in the newest release. The file
// "baseline" in folder names the commit of that release.
func releasedLines(folder, record string) ([]string, error) {
	baseline, err := os.ReadFile(filepath.Join(folder, "baseline"))
	if err != nil {
		return nil, err
	}
	commit := strings.TrimSpace(string(baseline))
	text, err := exec.Command("git", "-C", folder, "ls-tree", commit, "--", record).Output()
	if err == nil && len(text) > 0 { // empty output means that the release didn't have this file
		text, err = exec.Command("git", "-C", folder, "show", commit+":./"+record).Output()
	}
	if err != nil {
		return nil, fmt.Errorf("every recorded line counts as released, because git can't read the release in api/baseline (%w): "+
			"run git fetch --unshallow", err)
	}
	return split(text), nil
}

func split(text []byte) []string {
	return strings.FieldsFunc(string(text), func(r rune) bool { return r == '\n' || r == '\r' })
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

// newInterfaceMethods returns the lines of added that declare a new method on a released interface that
// users can implement. Such a method would break the users' implementations. A method with a changed
// signature doesn't count as new, because the check of removals already reports its old signature.
func newInterfaceMethods(released, added []string) (methods []string) {
	open, known := map[string]bool{}, map[string]bool{}
	for _, line := range released {
		known[interfaceMethod.FindString(line)] = true
		if m := openInterface.FindStringSubmatch(line); m != nil {
			open[m[1]] = true
		}
	}
	for _, line := range added {
		if m := interfaceMethod.FindStringSubmatch(line); m != nil && open[m[1]] && !known[m[0]] {
			methods = append(methods, line)
		}
	}
	return methods
}
