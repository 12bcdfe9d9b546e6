package transport

import (
	"encoding/pem"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/base/concurrent"
	"github.com/troupe-go/troupe/internal/testing/testca"
	"github.com/troupe-go/troupe/internal/testing/textfile"
)

func TestKeyWatchLoadsWhatHasChanged(t *testing.T) {
	ca, dir := testca.New("127.0.0.1"), testca.Dir(t.TempDir())
	show := func(until time.Time) {
		require.NoError(t, dir.Trust(ca))
		require.NoError(t, dir.Show(ca.Issue(testca.Until(until))))
	}
	in := func(d time.Duration) time.Time { return time.Now().Add(d).Truncate(time.Second).UTC() }
	first, second := in(time.Hour), in(2*time.Hour)
	show(first)
	keys, err := LoadKeys(dir.Files())
	require.NoError(t, err)
	watch := keys.Watch()
	check := func(want bool, expires time.Time) {
		t.Helper()
		loaded, err := watch.Check()
		require.NoError(t, err)
		require.Equal(t, want, loaded)
		require.Equal(t, expires, keys.Expires())
	}
	check(false, first)

	show(in(-time.Minute))
	for range 2 { // the error comes back until the files are good
		_, err = watch.Check()
		require.ErrorContains(t, err, "can't be verified against")
		require.Equal(t, first, keys.Expires(), "the previous certificate stays in use")
	}

	show(second)
	require.NoError(t, keys.Reload())
	check(true, second) // the watch hasn't seen the change, although the keys are loaded
	check(false, second)
}

func TestUnusableKeyFilesAreRefused(t *testing.T) {
	ca, dir := testca.New("127.0.0.1"), testca.Dir(t.TempDir())
	require.NoError(t, dir.Trust(ca))
	require.NoError(t, dir.Show(ca.Issue()))
	cert, key, authorities := dir.Files()
	_, err := LoadKeys(cert, "none", authorities)
	require.ErrorContains(t, err, "load certificate")
	_, err = LoadKeys(cert, key, "none")
	require.ErrorContains(t, err, "load authorities")
	_, err = LoadKeys(cert, key, key)
	require.ErrorContains(t, err, "it must be PEM")

	keys, err := LoadKeys(cert, key, authorities)
	require.NoError(t, err)
	require.ErrorIs(t, keys.SetRevocationList("none"), os.ErrNotExist)
	require.NoError(t, keys.Reload(), "a list that can't be read is not remembered")
}

func TestKeyFilesAreReadInEachEncoding(t *testing.T) {
	ca, dir := testca.New("127.0.0.1"), testca.Dir(t.TempDir())
	require.NoError(t, dir.Trust(ca))
	require.NoError(t, dir.Show(ca.Issue()))
	cert, key, authorities := dir.Files()
	revocations, revoked := filepath.Join(t.TempDir(), "revoked"), ca.Issue().Leaf
	require.NoError(t, os.WriteFile(revocations, ca.Revoke(revoked), 0o600))
	test := func(t *testing.T) {
		keys, err := LoadKeys(cert, key, authorities)
		require.NoError(t, err)
		require.NoError(t, keys.SetRevocationList(revocations))
		require.Len(t, concurrent.Load(&keys.loaded).revoked, 1)
	}
	textfile.InEachEncoding(t, test, cert, key, authorities, revocations)

	block, _ := pem.Decode(ca.Revoke(revoked))
	require.NoError(t, os.WriteFile(revocations, block.Bytes, 0o600))
	t.Run("a revocation list in binary DER", test)
}

// Users join files with cat, so each part keeps the encoding in which it was saved.
func TestNoListOfAJoinedRevocationFileIsIgnored(t *testing.T) {
	ca, dir := testca.New("127.0.0.1"), testca.Dir(t.TempDir())
	require.NoError(t, dir.Trust(ca))
	require.NoError(t, dir.Show(ca.Issue()))
	joined := filepath.Join(t.TempDir(), "revoked")
	for first, encodeFirst := range textfile.Encodings() {
		for second, encodeSecond := range textfile.Encodings() {
			// An appended part of odd length is damaged UTF-16, and one of even length is not.
			for _, padding := range []string{"", "\n"} {
				a, b := ca.Revoke(ca.Issue().Leaf), ca.Revoke(ca.Issue().Leaf)
				content := append(encodeFirst(string(a)), encodeSecond(string(b)+padding)...)
				require.NoError(t, os.WriteFile(joined, content, 0o600))
				keys, err := LoadKeys(dir.Files())
				require.NoError(t, err)
				err = keys.SetRevocationList(joined)
				if first == second || err == nil {
					require.NoError(t, err, first)
					require.Len(t, concurrent.Load(&keys.loaded).revoked, 2, "%s, then %s", first, second)
				} else {
					require.ErrorContains(t, err, "save it as UTF-8", "%s, then %s", first, second)
				}
			}
		}
	}
}

// Each of these files has a second list that package pem or x509 would skip without an error.
func TestARevocationFileWithAHiddenListIsRefused(t *testing.T) {
	ca, dir := testca.New("127.0.0.1"), testca.Dir(t.TempDir())
	require.NoError(t, dir.Trust(ca))
	require.NoError(t, dir.Show(ca.Issue()))
	a, b := string(ca.Revoke(ca.Issue().Leaf)), string(ca.Revoke(ca.Issue().Leaf))
	der := func(list string) string {
		block, _ := pem.Decode([]byte(list))
		return string(block.Bytes)
	}
	for _, c := range []struct{ title, content, want string }{
		{"behind a comment", a + "# end" + b, "start of a line"},
		{"behind two byte order marks", a + "\uFEFF\uFEFF" + b, "start of a line"},
		{"without a line break", strings.TrimSpace(a) + b, "start of a line"},
		{"indented", a + strings.ReplaceAll("  "+b, "\n", "\n  "), "start of a line"},
		{"DER after DER", der(a) + der(b), "convert"},
		{"DER after PEM", a + der(b), "convert"},
		{"PEM after DER", der(a) + "\n" + b, "convert"},
		// These files hide nothing, or only what their author has commented out.
		{"commented out", a + strings.ReplaceAll("# "+b, "\n", "\n# "), ""},
		{"PEM with a terminating zero", a + "\x00", ""},
		{"DER with a line break", der(a) + "\r\n", ""},
	} {
		t.Run(c.title, func(t *testing.T) {
			file := filepath.Join(t.TempDir(), "revoked")
			require.NoError(t, os.WriteFile(file, []byte(c.content), 0o600))
			keys, err := LoadKeys(dir.Files())
			require.NoError(t, err)
			err = keys.SetRevocationList(file)
			if c.want != "" {
				require.ErrorContains(t, err, c.want)
				return
			}
			require.NoError(t, err)
			require.Len(t, concurrent.Load(&keys.loaded).revoked, 1)
		})
	}
}
