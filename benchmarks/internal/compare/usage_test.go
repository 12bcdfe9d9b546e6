package compare

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTheTimeOfAThreadIsReadWhateverItsName(t *testing.T) {
	path := filepath.Join(t.TempDir(), "stat")
	require.NoError(t, os.WriteFile(path, []byte("7 (C2 (a) b) S 1 2 3 4 5 6 7 8 9 10 30 12 99\n"), 0o600))
	name, ticks, err := readStat(path)
	require.NoError(t, err)
	require.Equal(t, []any{"C2 (a) b", 42}, []any{name, ticks})
}
