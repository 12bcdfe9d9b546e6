package pemfile

import (
	"bytes"
	"encoding/pem"
	"fmt"

	"github.com/troupe-go/troupe/internal/ops/setting"
)

// fileMax is the size limit of [Read] in bytes. It is high because the revocation list of a large
// authority can have tens of megabytes.
const fileMax = 256 << 20

// Read reads a PEM file, or a revocation list in the binary format DER. It leaves DER unchanged,
// because the first byte of that format can't begin a byte order mark.
func Read(path string) ([]byte, error) { return setting.ReadText(path, fileMax) }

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
