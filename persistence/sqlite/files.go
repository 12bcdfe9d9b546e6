package sqlite

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"sync/atomic"

	"github.com/troupe-go/troupe/persistence"
)

// fileSet identifies the files of a store as they were when it was opened. A write to a file
// that is no longer at its path would be acknowledged and then lost, so the store fails as
// soon as one of them is missing.
type fileSet struct {
	files []fileIdentity
	size  *atomic.Int64 // largest size that the database file has been seen to have
}

type fileIdentity struct {
	path string
	info os.FileInfo
}

// identifyFiles records the files of the database at path. All of them exist as long as a
// connection is open. SQLite keeps the log next to the target of a symbolic link.
func identifyFiles(path string) (fileSet, error) {
	target, err := filepath.EvalSymlinks(path)
	if err != nil {
		return fileSet{}, err
	}
	p := fileSet{size: &atomic.Int64{}}
	for _, name := range []string{path, target + "-wal", target + "-shm"} {
		info, err := os.Stat(name)
		if err != nil {
			return fileSet{}, err
		}
		p.files = append(p.files, fileIdentity{name, info})
	}
	return p, nil
}

// makePrivate restricts the files of a new database to their owner. A process that starts at the
// same time may have created the log before the database had its final mode.
func (p fileSet) makePrivate() {
	for _, f := range p.files {
		_ = os.Chmod(f.path, 0o600) // it fails if that process has another user
	}
}

// check returns an error if a file is no longer at its path, or was overwritten. SQLite
// shrinks the database file only in a vacuum, so a smaller file has probably been
// overwritten by a copy.
func (p fileSet) check() error {
	size := p.size.Load() // loaded before Stat, because a concurrent check may see the file grow
	for i, f := range p.files {
		switch info, err := os.Stat(f.path); {
		case errors.Is(err, fs.ErrNotExist):
			return fmt.Errorf("%w: %s was removed or moved while it was in use; "+
				"put it back before any process starts; or, to give up its data, stop all processes that use it, "+
				"delete any -wal file that is left without its database, and start them again", persistence.ErrUnavailable, f.path)
		case err != nil:
			return fmt.Errorf("%w: %w", persistence.ErrUnavailable, err)
		// Windows doesn't let anyone replace a file that SQLite has open. There, SameFile would also
		// have to open the file, and reports a failure to do so as a difference.
		case runtime.GOOS != "windows" && !os.SameFile(info, f.info):
			return fmt.Errorf("%w: %s was replaced by another file while it was in use; "+
				"put the old one back, or stop all processes that use it and start them again", persistence.ErrUnavailable, f.path)
		case i == 0 && info.Size() < size:
			return fmt.Errorf("%w: %s was overwritten or vacuumed while it was in use: it had %d bytes and has %d; "+
				"stop all processes that use it and start them again", persistence.ErrUnavailable, f.path, size, info.Size())
		case i == 0 && info.Size() > size:
			p.size.CompareAndSwap(size, info.Size())
		}
	}
	return nil
}
