package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOnlyListedChangesPass(t *testing.T) {
	folder := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(folder, "removed"), []byte(`# A comment.
troupe.txt: type Config struct, Old bool
troupe.txt: type Config struct, embeds *a.Base
a.b.txt: func F[K comparable](K) error
a.b.txt: method (*T) Do(M) error
a.b.txt: type I interface, Get() int
a.b.txt: type Gone[M any] struct
a.b.txt: const C Word = "c"
gone.txt
operations/config.txt: key cluster.old
apidiff: ./a/b.Outer.Old: removed
`), 0o644))
	for change, accepted := range map[string]bool{
		"troupe.txt: type Config struct, Old bool":     true,
		"troupe.txt: type Config struct, Older bool":   false,
		"a.b.txt: type Config struct, Old bool":        false,
		"gone.txt: func Any()":                         true,
		"operations/config.txt: key cluster.old":       true,
		"operations/config.txt: key cluster.old.child": false,

		"apidiff: Config.Old: removed":                               true,
		"apidiff: Config.Base: removed":                              true,
		"apidiff: Config.Older: removed":                             false,
		"apidiff: Config: removed":                                   false,
		"apidiff: ./a/b.Config.Old: removed":                         false,
		"apidiff: ./a/b.F: changed from func(K) error to func(K)":    true,
		"apidiff: ./a.F: removed":                                    false,
		"apidiff: ./a/b.(*T[K, M]).Do: removed":                      true,
		"apidiff: ./a/b.(*T[K, M]).Do, method set of *U: removed":    true,
		"apidiff: ./a/b.(*T[K, M]).Undo: removed":                    false,
		"apidiff: ./a/b.I.Get: removed":                              true,
		"apidiff: ./a/b.I.Put: added":                                false,
		"apidiff: ./a/b.Gone: removed":                               true,
		`apidiff: ./a/b.C: value changed from "c" to "d"`:            true,
		"apidiff: ./a/b.Outer.Old: removed":                          true,
		"apidiff: package github.com/troupe-go/troupe/gone: removed": true,
		"apidiff: package github.com/troupe-go/troupe/a/b: removed":  false,
		"an unexpected line":                                         false,
	} {
		err := check(folder, strings.NewReader(change+"\n"))
		if accepted {
			require.NoError(t, err, change)
		} else {
			require.ErrorContains(t, err, "\t"+change+"\n")
		}
	}
	require.NoError(t, check(folder, strings.NewReader("")))
}
