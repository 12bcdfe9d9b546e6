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

// Blocks returns the blocks of a PEM file. Package pem skips a block that is damaged or cut
// off, which would silently drop an authority or a revocation list; here that is an error,
// which is returned together with the readable blocks.
func Blocks(b []byte) (all []*pem.Block, err error) {
	for block, rest := pem.Decode(b); block != nil; block, rest = pem.Decode(rest) {
		all = append(all, block)
	}
	begun := 0
	for line := range bytes.Lines(b) {
		if bytes.HasPrefix(line, []byte("-----BEGIN")) {
			begun++
		}
	}
	if begun > len(all) {
		return all, fmt.Errorf("only %d of its %d PEM blocks can be read: the file is damaged, or is still being written", len(all), begun)
	}
	return all, nil
}
