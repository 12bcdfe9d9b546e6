package lease

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
)

// draftPrefix begins the name of a draft: a temporary file that may become a version of a record.
// A random number, a dash and the file name of that version follow. No lease's name begins with a dot.
const draftPrefix = ".new-"

// listing holds the files of one lease that were found in the folder of a [Files] store.
//
// A listing is not a snapshot. It may omit any file that is created or removed while the folder is
// being read, so a slow process can miss every version of a lease that is being renewed.
//
// Drafts make this safe. A process creates its draft before it lists the folder. The listing can
// miss the newest version only if another process has made that version obsolete in the meantime.
// That process finds the draft, and removes obsolete drafts before it removes obsolete versions. So
// if a draft is obsolete, either the listing reveals that, or the draft is gone and can't be linked.
type listing struct {
	newest   uint64 // the highest version, or 0 if there is none
	versions []uint64
	drafts   []draftFile
}

type draftFile struct {
	path    string
	version uint64
}

// isObsolete reports whether the file of a version may be removed. The version before the newest is
// kept for processes that are about to read it.
func (l listing) isObsolete(version uint64) bool { return version+1 < l.newest }

// list returns the versions and drafts of the named lease.
func (f *Files) list(name string) (listing, error) {
	readDir := os.ReadDir
	if f.readDir != nil {
		readDir = *f.readDir
	}
	entries, err := readDir(f.dir)
	if err != nil {
		return listing{}, err
	}
	var found listing
	for _, e := range entries {
		file, isDraft := strings.CutPrefix(e.Name(), draftPrefix)
		if isDraft {
			_, file, _ = strings.Cut(file, "-")
		}
		digits, ours := strings.CutPrefix(file, name+".v")
		if !ours || len(digits) != 20 {
			continue
		}
		version, err := strconv.ParseUint(digits, 10, 64)
		switch {
		case err != nil:
		case isDraft:
			found.drafts = append(found.drafts, draftFile{path: filepath.Join(f.dir, e.Name()), version: version})
		default:
			found.versions = append(found.versions, version)
			found.newest = max(found.newest, version)
		}
	}
	return found, nil
}

// removeObsolete removes the obsolete drafts of the named lease, and then its obsolete versions.
// The listing must have begun after its newest version was created. If a file can't be removed, the
// next swap tries again.
func (f *Files) removeObsolete(name string, found listing) {
	for _, draft := range found.drafts {
		if !found.isObsolete(draft.version) {
			continue
		}
		if err := os.Remove(draft.path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return // the versions must stay, so that this draft can't take the place of one
		}
	}
	for _, version := range found.versions {
		if found.isObsolete(version) {
			_ = os.Remove(f.path(name, version))
		}
	}
}

// createDraft creates an empty draft for a version of the named lease.
func (f *Files) createDraft(name string, version uint64) (*os.File, error) {
	return os.CreateTemp(f.dir, draftPrefix+"*-"+filepath.Base(f.path(name, version)))
}

// path returns the file name of a version. The number is padded to keep listings in order.
func (f *Files) path(name string, version uint64) string {
	return filepath.Join(f.dir, fmt.Sprintf("%s.v%020d", name, version))
}
