package storekit

import "github.com/troupe-go/troupe/internal/ops/pemfile"

// ReadText reads a text file that a store's settings name, such as a password or a PEM file, in the
// same way as Troupe reads its own. The file may have a byte order mark, which is removed, and with
// that mark it may be in UTF-16, which is converted to UTF-8. In a file of joined PEM files, the mark
// of each part is removed. ReadText fails if those parts have different encodings, or if the file is
// larger than 4 MiB. Each error is an [io/fs.PathError].
func ReadText(path string) ([]byte, error) { return pemfile.ReadAtMost(path, 4<<20) }
