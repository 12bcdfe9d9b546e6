package pemfile

import (
	"bytes"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"

	"github.com/troupe-go/troupe/internal/ops/setting"
)

// fileMax is the size limit of [Read] in bytes. It is high because the revocation list of a large
// authority can have tens of megabytes.
const fileMax = 256 << 20

// Read reads a PEM file, or a revocation list in the binary format DER. It leaves DER unchanged,
// because the first byte of that format can't begin a byte order mark.
func Read(path string) ([]byte, error) { return ReadAtMost(path, fileMax) }

// ReadAtMost is like [Read], but fails if the file has more than limit bytes. Each error is an
// [fs.PathError].
//
// Both functions accept PEM files that were joined, as with cat. Package pem would skip every block
// that follows a second byte order mark or has another encoding than the first, and so silently drop
// an authority or a revocation list.
func ReadAtMost(path string, limit int) ([]byte, error) {
	text, err := setting.ReadText(path, limit)
	if err != nil {
		return nil, err
	}
	// This is how the line "-----BEGIN" reads if it is decoded wrongly: UTF-16 as UTF-8, UTF-8 as
	// UTF-16, and UTF-16 with the other byte order.
	for _, garbled := range []string{"B\x00E\x00G\x00I\x00N", "\u2d2d\u2d2d", "\u2d00\u2d00"} {
		if bytes.Contains(text, []byte(garbled)) {
			mixed := errors.New("it has PEM blocks in different encodings, or in UTF-16 without a byte order mark; save it as UTF-8")
			return nil, &fs.PathError{Op: "read", Path: path, Err: mixed}
		}
	}
	return bytes.ReplaceAll(text, []byte("\uFEFF-----BEGIN"), []byte("-----BEGIN")), nil
}

// Blocks returns the blocks of a PEM file. Package pem skips a block that is damaged, is cut off or
// doesn't begin at the start of a line, and it skips binary data such as DER. That would silently drop
// an authority or a revocation list; here it is an error, which is returned together with the
// readable blocks. A file that has no PEM blocks at all is not an error.
func Blocks(b []byte) (all []*pem.Block, err error) {
	for block, rest := pem.Decode(b); block != nil; block, rest = pem.Decode(rest) {
		all = append(all, block)
	}
	// A block that is cut off has no last line, and one that was joined to other text has no first line.
	written := max(countLines(b, "-----BEGIN"), countLines(b, "-----END"))
	// Text has no characters below the tab, but DER does. Programs in C may end a text with a zero.
	isBinary := bytes.ContainsFunc(bytes.TrimRight(b, "\x00"), func(r rune) bool { return r < '\t' })
	switch {
	case written > 0 && isBinary:
		return all, errors.New("it has both PEM blocks and binary data; convert each of its parts to PEM")
	case written > len(all):
		return all, fmt.Errorf("only %d of its %d PEM blocks can be read: the file is damaged, or is still being written; "+
			"check that each block is complete, and begins at the start of a line", len(all), written)
	}
	return all, nil
}

// countLines returns the number of lines in text that begin with prefix, even if they are indented.
func countLines(text []byte, prefix string) (n int) {
	for line := range bytes.Lines(text) {
		if bytes.HasPrefix(bytes.TrimSpace(line), []byte(prefix)) {
			n++
		}
	}
	return n
}
