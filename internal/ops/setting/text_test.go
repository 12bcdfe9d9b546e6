package setting

import (
	"math"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/testing/textfile"
)

func TestDurationsAreParsedInTheirUsualSpellings(t *testing.T) {
	for text, want := range map[string]time.Duration{
		"0": 0, "1h30m": 90 * time.Minute, "5 seconds": 5 * time.Second, "5 s\r\n": 5 * time.Second, "5S": 5 * time.Second,
		"1d": 24 * time.Hour, "1.5 days": 36 * time.Hour, "1d 2h": 26 * time.Hour, "-1 second": -time.Second, "010 min": 10 * time.Minute,
		"2w": 14 * 24 * time.Hour, "1_500 millis": 1500 * time.Millisecond, "PT1M30S": 90 * time.Second, "P1DT2H": 26 * time.Hour,
	} {
		got, err := ParseDuration(text)
		require.NoError(t, err, text)
		require.Equal(t, want, got, text)
	}
	for text, want := range map[string]string{
		"": "unit", "5": "unit", "1h 30": "unit", "1,5s": "unit", "1y": "unit", "P": "unit", "P1M": "unit", "1M": "months", "999999d": "out of range",
	} {
		_, err := ParseDuration(text)
		require.ErrorContains(t, err, want, text)
	}
}

func TestSizesAreParsedInTheirUsualSpellings(t *testing.T) {
	for text, want := range map[string]int64{
		"4096": 4096, "010": 10, "-1": -1, "1_024 bytes": 1024, "7B": 7, "64Mi": 64 << 20, "64 mib": 64 << 20, "1.5GiB": 3 << 29, "2 kibibytes": 2048,
		"+3Ki": 3072, "-1.5Ki": -1536, ".5MiB": 1 << 19, "5.": 5, "5.0 byte": 5, "0.1KiB": 102, "-0.1KiB": -102, "010KiB": 10240, "1 tebi": 1 << 40,
		"0.99999999999999999999KiB": 1023, "9223372036854775807": math.MaxInt64, "-8388608TiB": math.MinInt64,
	} {
		got, err := ParseSize(text)
		require.NoError(t, err, text)
		require.Equal(t, want, got, text)
	}
	for text, want := range map[string]string{
		"4MB": "write 4MiB", "4k": "write 4KiB", "1.5": "unit", "1,5GiB": "unit", "MiB": "unit", "9999999TiB": "out of range",
		"2 gigabytes": "write 2GiB", "1,024": "unit", "1e3": "unit", "0.5B": "unit", "8388608TiB": "out of range",
	} {
		_, err := ParseSize(text)
		require.ErrorContains(t, err, want, text)
	}
}

func TestListsOfAddressesAreParsedInTheirUsualSpellings(t *testing.T) {
	for _, text := range []string{
		"[::1]:1,b:2", "[[::1]:1, b:2]", `["[::1]:1", 'b:2']`, "[::1]:1 b:2", "[::1]:1;b:2,", "[::1]:1\r\nb:2\r\n", `"[::1]:1,b:2"`,
		"troupe://shop@[::1]:1, troupe://shop@b:2/",
	} {
		require.Equal(t, []string{"[::1]:1", "b:2"}, Addresses(text), text)
	}
	require.Equal(t, []string{"[::1]", "[::2]"}, SplitList("[::1],[::2]"))
	require.Equal(t, []string{`"a,b"`, "c"}, SplitList(`"a,b", c`))
}

func TestErrorsOfSecretFilesNameThePathButNoSecret(t *testing.T) {
	for _, read := range []func(string) error{
		func(path string) error { _, err := ReadToken(path); return err },
		func(path string) error { _, err := ReadBinarySecret(path); return err },
	} {
		err := read("/kX9vT2mQ7/Lp4ZrB8nYc")
		require.ErrorIs(t, err, os.ErrNotExist)
		require.NotContains(t, err.Error(), "kX9v")

		path := filepath.Join(t.TempDir(), "Token")
		require.ErrorContains(t, read(path), path)
		require.NoError(t, os.WriteFile(path, make([]byte, FileMax+1), 0o600))
		require.ErrorContains(t, read(path), "limit of 1 MiB")
	}
}

func TestATokenIsReadInEachEncoding(t *testing.T) {
	token, empty := filepath.Join(t.TempDir(), "token"), filepath.Join(t.TempDir(), "empty")
	require.NoError(t, os.WriteFile(token, []byte("sésame🔑\n"), 0o600))
	require.NoError(t, os.WriteFile(empty, []byte("\n"), 0o600))
	textfile.InEachEncoding(t, func(t *testing.T) {
		got, err := ReadToken(token)
		require.NoError(t, err)
		require.Equal(t, "sésame🔑", got)
		_, err = ReadToken(empty)
		require.ErrorContains(t, err, "is empty")
	}, token, empty)
}

func TestTextWithoutAByteOrderMarkKeepsItsBytes(t *testing.T) {
	for _, text := range []string{"", "a", "s\xe9same", "0\x82\x01\x00\xff\xfe"} {
		decoded, err := DecodeText([]byte(text))
		require.NoError(t, err)
		require.Equal(t, text, string(decoded))
	}
}

func TestDamagedUTF16IsRefused(t *testing.T) {
	for name, content := range map[string]string{
		"a line break appended in UTF-8": "\xff\xfea\x00\n",
		"half of a surrogate pair":       "\xff\xfe\x3d\xd8a\x00",
	} {
		file := filepath.Join(t.TempDir(), "token")
		require.NoError(t, os.WriteFile(file, []byte(content), 0o600))
		_, err := ReadToken(file)
		require.ErrorContains(t, err, "save it as UTF-8", name)
		require.ErrorContains(t, err, file, name)
	}
}
