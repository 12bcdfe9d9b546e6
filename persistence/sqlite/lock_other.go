//go:build !unix

package sqlite

import "os"

// inodeOf returns false, because inode numbers are only available on Unix.
func inodeOf(os.FileInfo) (inode uint64, ok bool) { return 0, false }
