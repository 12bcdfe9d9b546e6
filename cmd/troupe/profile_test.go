package main

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestProfileWritesANewFileAndRefusesBadArguments(t *testing.T) {
	file := filepath.Join(t.TempDir(), "heap.pprof")
	inShop(t, func(t *testing.T, s *shop) {
		require.Empty(t, enter(s.managements, "troupe profile heap "+file))
		recorded, err := os.ReadFile(file)
		require.NoError(t, err)
		require.Equal(t, "\x1f\x8b", string(recorded[:2]))
		require.Contains(t, enter(s.managements, "troupe profile heap "+file), "file exists", "an older file stays")
		require.Empty(t, enter(s.managements, "troupe profile mutex "+file+"2 30"), "it waits for longer than -timeout")
		require.Contains(t, enter(s.managements, "troupe profile gpu "+file+"3"), "choose cpu, heap")
		require.NoFileExists(t, file+"3")
		require.Contains(t, enter(s.managements, "troupe profile cpu "+file+"3 soon"), "want a positive number")
	})
}
