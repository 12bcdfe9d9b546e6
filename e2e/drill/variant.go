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

// Variant is an example with changes, which leave the source tree alone.
type Variant struct {
	// Example is the name of a folder in examples.
	Example string
	// Version goes into the variable main.version, if the example has one.
	Version string
	// Edits has pairs of a text that occurs once and its replacement, by the path of the file in the example.
	Edits map[string][][2]string
	// Main is the path of a file whose function main replaces that of the example's main.go. It may be empty.
	Main string
}

// Build compiles the variant for a test in a folder directly below this module's, and returns the path of the executable.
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
