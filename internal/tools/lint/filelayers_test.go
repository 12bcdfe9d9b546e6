package lint

import (
	"go/ast"
	"go/token"
	"go/types"
	"maps"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// layeredPackages are packages whose files form layers: their uses of each other have no
// cycles. So you can read each file with only the files below it in mind.
var layeredPackages = []string{"cluster", "singleton", "management", "ddata", "remote", "remote/transport", "remote/internal/queue", "sharding", "sharding/internal/host"}

// checkFileLayers finds files of layered packages that use each other, directly or through
// others.
func checkFileLayers(all []*source, packages []string) []finding {
	var out []finding
	for _, dir := range packages {
		uses := map[string]map[string]bool{}
		for _, s := range all {
			if s.dir() == dir && !s.isTest() && s.info != nil {
				uses[path.Base(s.path)] = s.usesFiles()
			}
		}
		for found := true; found; {
			found = false
			for _, file := range slices.Sorted(maps.Keys(uses)) {
				if len(uses[file]) == 0 {
					found = true
					delete(uses, file)
					for _, others := range uses {
						delete(others, file)
					}
				}
			}
		}
		if len(uses) > 0 {
			files := slices.Sorted(maps.Keys(uses))
			out = append(out, finding{dir + "/" + files[0], 1, "some of " + strings.Join(files, ", ") +
				" use each other: move what they share, or put an interface where it is used"})
		}
	}
	return out
}

// usesFiles returns the other files of the package in which something is declared that s uses.
func (s *source) usesFiles() map[string]bool {
	files := map[string]bool{}
	for id, o := range s.info.Uses { // covers the whole package
		if s.fset.Position(id.Pos()).Filename != s.path {
			continue
		}
		if v, ok := o.(*types.Var); ok {
			o = v.Origin()
		} else if f, ok := o.(*types.Func); ok {
			o = f.Origin()
		}
		if o.Pkg() == nil || !o.Pos().IsValid() {
			continue
		}
		if name := s.fset.Position(o.Pos()).Filename; path.Dir(name) == s.dir() && name != s.path {
			files[path.Base(name)] = true
		}
	}
	return files
}

func TestFilesThatUseEachOtherAreReported(t *testing.T) {
	check := func(a, b string) []finding {
		fset, info := token.NewFileSet(), newInfo()
		var all []*source
		var files []*ast.File
		for name, text := range map[string]string{"remote/a.go": a, "remote/b.go": b} {
			s, err := parse(fset, name, []byte("package remote\n"+text))
			require.NoError(t, err)
			s.info = info
			all, files = append(all, s), append(files, s.ast)
		}
		_, err := (&types.Config{}).Check("remote", fset, files, info)
		require.NoError(t, err)
		return checkFileLayers(all, []string{"remote"})
	}
	requireFindings(t, check("type A struct{}", "type B struct{ a A }"))
	requireFindings(t, check("type A struct{ b *B }", "type B struct{ a A }"), "a.go, b.go use each other")
}
