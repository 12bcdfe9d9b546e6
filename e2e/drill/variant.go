package drill

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/testkit/multinode"
)

// Variant describes a modified build of an example program. The changes are applied with a build
// overlay, so the source tree isn't touched.
type Variant struct {
	// Example is the name of a folder in examples.
	Example string
	// Version is the value that the linker assigns to the example's variable main.version, if there
	// is one.
	Version string
	// Edits maps file paths within the example to pairs of old and new text. Each old text must
	// occur exactly once in its file.
	Edits map[string][][2]string
	// Main is the path of a file whose function main replaces that of the example's main.go. It may
	// be empty.
	Main string
}

// Build compiles the variant and returns the path of the executable. The calling test must be in a
// direct subfolder of e2e, because Build finds the examples by a relative path.
func (v Variant) Build(t *testing.T) string {
	t.Helper()
	example, err := filepath.Abs(filepath.Join("..", "..", "examples", v.Example))
	require.NoError(t, err)
	dir, replaced := t.TempDir(), map[string]string{}
	replace := func(path, source string, edits ...[2]string) {
		content, err := os.ReadFile(source)
		require.NoError(t, err)
		text := string(content)
		for _, e := range edits {
			require.Equal(t, 1, strings.Count(text, e[0]), "%s: %s", path, e[0])
			text = strings.Replace(text, e[0], e[1], 1)
		}
		file := filepath.Join(dir, fmt.Sprint(len(replaced), ".go"))
		require.NoError(t, os.WriteFile(file, []byte(text), 0o600))
		replaced[filepath.Join(example, path)] = file
	}
	for path, edits := range v.Edits {
		replace(path, filepath.Join(example, path), edits...)
	}
	if v.Main != "" {
		replace("main.go", filepath.Join(example, "main.go"), [2]string{"func main()", "func _()"})
		replace("drill.go", v.Main)
	}
	overlay, err := json.Marshal(map[string]map[string]string{"Replace": replaced})
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "overlay.json"), overlay, 0o600))
	return multinode.Build(t, example, "-overlay", filepath.Join(dir, "overlay.json"), "-ldflags=-s -w -X=main.version="+v.Version)
}
