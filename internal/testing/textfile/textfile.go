package textfile

import (
	"encoding/binary"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"unicode/utf16"
)

// Encodings returns a function for each encoding in which users save text, by the encoding's name.
func Encodings() map[string]func(text string) []byte {
	return map[string]func(string) []byte{
		"UTF-8":                        func(s string) []byte { return []byte(s) },
		"UTF-8 with a byte order mark": func(s string) []byte { return []byte("\uFEFF" + s) },
		"UTF-16LE":                     func(s string) []byte { return toUTF16(binary.LittleEndian, s) },
		"UTF-16BE":                     func(s string) []byte { return toUTF16(binary.BigEndian, s) },
	}
}

// InEachEncoding runs test as a subtest for each encoding. Before each run, it converts the files,
// which must contain UTF-8, to that encoding, with the line endings of Windows.
func InEachEncoding(t *testing.T, test func(t *testing.T), files ...string) {
	t.Helper()
	texts := make([]string, len(files))
	for i, file := range files {
		content, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		texts[i] = strings.ReplaceAll(string(content), "\n", "\r\n")
	}
	encodings := Encodings()
	for _, name := range slices.Sorted(maps.Keys(encodings)) {
		for i, file := range files {
			if err := os.WriteFile(file, encodings[name](texts[i]), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		t.Run(name, test)
	}
}

// Join writes the contents of the parts, which are files, to the file at path. Each part begins with
// a byte order mark, as after cat has joined files that were saved on Windows.
func Join(t *testing.T, path string, parts ...string) {
	t.Helper()
	var joined []byte
	for _, part := range parts {
		content, err := os.ReadFile(part)
		if err != nil {
			t.Fatal(err)
		}
		joined = append(append(joined, "\uFEFF"...), content...)
	}
	if err := os.WriteFile(path, joined, 0o600); err != nil {
		t.Fatal(err)
	}
}

func toUTF16(order binary.AppendByteOrder, s string) (b []byte) {
	for _, unit := range utf16.Encode([]rune("\uFEFF" + s)) {
		b = order.AppendUint16(b, unit)
	}
	return b
}
