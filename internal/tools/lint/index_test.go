package lint

import (
	"flag"
	"fmt"
	"os"
	"path"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

var update = flag.Bool("update", false, "write the lists of llms.txt from docs/README.md")

var indexRow = regexp.MustCompile(`^\| \[(.+?)\]\((.+?)\) \| (.+) \|$`)

// The introduction of llms.txt is written by hand. Its lists are the tables of docs/README.md.
func TestLLMsTxtFollowsTheIndex(t *testing.T) {
	const file, indexFile = "../../../llms.txt", "../../../docs/README.md"
	have, err := os.ReadFile(file)
	require.NoError(t, err)
	index, err := os.ReadFile(indexFile)
	require.NoError(t, err)
	introduction, _, _ := strings.Cut(string(have), "\n## ")
	want := introduction
	for line := range strings.SplitSeq(string(index), "\n") {
		if strings.HasPrefix(line, "## ") {
			want += "\n" + line + "\n\n"
		} else if m := indexRow.FindStringSubmatch(line); m != nil {
			want += fmt.Sprintf("- [%s](%s): %s\n", m[1], path.Join("docs", m[2]), m[3])
		}
	}
	if *update {
		require.NoError(t, os.WriteFile(file, []byte(want), 0o644))
		return
	}
	require.Equal(t, want, string(have), "run go test ./internal/tools/lint -run LLMs -update")
}
