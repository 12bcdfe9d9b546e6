package lease

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"runtime"
	"slices"
	"syscall"
)

// Files is a [Store] in a folder that several processes share. Each version of a record is
// a separate file. A swap creates the file of the next version, which the file system
// allows only one process to do. Older versions are removed.
//
// The folder must be on one machine, or on a file system where all machines see a new name
// at once. Network file systems that cache listings (NFS by default) are unsuitable: two
// owners could both get the lease. If the disk is lost, so are the tokens. The file system
// must support hard links. If it ignores case, as is usual on macOS and Windows, the names of
// leases must differ in more than case.
//
// Run all processes as the same user: one that can't write to the folder may report a held lease as
// unused, and one that can't delete another user's temporary file stops removing old versions. A
// killed process may leave a temporary file, named ".new-…", which you can delete at any time.
type Files struct {
	dir string
	// readDir replaces os.ReadDir in tests. It is a pointer so that Files stays comparable.
	readDir *func(dir string) ([]os.DirEntry, error)
}

// NewFiles returns the store in the folder dir, and creates the folder if necessary.
func NewFiles(dir string) (*Files, error) {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, fmt.Errorf("lease files: %w", err)
	}
	return &Files{dir: dir}, nil
}

// readTries limits the attempts of Get. It has to retry when another process removes a version's
// file between the listing of the folder and the read.
const readTries = 100

// Get implements [Store].
func (f *Files) Get(ctx context.Context, name string) (Record, error) {
	if err := ValidName(name); err != nil {
		return Record{}, err
	}
	for try := range readTries {
		if err := ctx.Err(); err != nil {
			return Record{}, err
		}
		found, err := f.list(name)
		if err != nil {
			return Record{}, err
		}
		if found.newest == 0 {
			if unused, err := f.isUnused(name); unused || err != nil {
				return Record{}, err
			}
			continue
		}
		r, err := f.read(name, found.newest)
		if errors.Is(err, fs.ErrNotExist) {
			continue // a newer version has replaced it
		}
		if mayBeInRemoval(err) && try < readTries-1 {
			continue
		}
		return r, err
	}
	return Record{}, fmt.Errorf("lease %s: it changes faster than it can be read", name)
}

// isUnused confirms that the named lease has no record, after a listing has shown none. It uses an
// empty draft to find out whether its own listing can be trusted; see [listing].
func (f *Files) isUnused(name string) (bool, error) {
	draft, err := f.createDraft(name, 0)
	if err != nil {
		// A process that can't write can't take the lease either, so it may rely on the first listing.
		return true, nil
	}
	defer os.Remove(draft.Name())
	if err := draft.Close(); err != nil {
		return false, err
	}
	found, err := f.list(name)
	if err != nil || found.newest > 0 {
		return false, err
	}
	_, err = os.Stat(draft.Name())
	return err == nil, nil
}

// mayBeInRemoval reports whether err is one of the errors with which Windows refuses to open a file
// while another process removes it, or removes another hard link to it.
func mayBeInRemoval(err error) bool {
	const sharingViolation = syscall.Errno(32)
	return runtime.GOOS == "windows" && (errors.Is(err, sharingViolation) || errors.Is(err, fs.ErrPermission))
}

// Swap implements [Store].
func (f *Files) Swap(ctx context.Context, name string, old, next Record) error {
	if err := errors.Join(ValidName(name), ctx.Err()); err != nil {
		return err
	}
	if next.Version != old.Version+1 {
		return fmt.Errorf("lease %s: version %d after %d", name, next.Version, old.Version)
	}
	if err := f.link(name, next); err != nil {
		return err
	}
	found, err := f.list(name)
	if err != nil {
		return err
	}
	// Check that link hasn't re-created an obsolete version, which another process had already removed.
	// The file stays in any case: a process that has already replaced this version may be about to
	// check that it exists.
	if found.newest != next.Version || old.Version > 0 && !slices.Contains(found.versions, old.Version) {
		return ErrChanged
	}
	f.removeObsolete(name, found)
	return nil
}

// link atomically creates the file for version r.Version of the named lease, by hard-linking a
// draft that is complete and synced to disk. It returns ErrChanged if that version exists, or has
// existed before.
func (f *Files) link(name string, r Record) (err error) {
	draft, err := f.createDraft(name, r.Version)
	if err != nil {
		return err
	}
	defer os.Remove(draft.Name())
	text, err := json.Marshal(r)
	if err == nil {
		_, err = draft.Write(append(text, '\n'))
	}
	if err == nil {
		err = draft.Sync()
	}
	if err = errors.Join(err, draft.Close()); err != nil {
		return err
	}
	// The listing must begin after the draft exists; see [listing].
	found, err := f.list(name)
	if err != nil {
		return err
	}
	// If the previous version was never written here, this isn't the folder in which the last swap
	// happened. The shared disk may have been unmounted here while other processes still use it.
	if found.isObsolete(r.Version) || found.newest+1 < r.Version {
		return ErrChanged
	}
	err = os.Link(draft.Name(), f.path(name, r.Version))
	if errors.Is(err, fs.ErrExist) || errors.Is(err, fs.ErrNotExist) {
		return ErrChanged // the version exists, or another process has removed the draft as obsolete
	}
	if err != nil {
		return err
	}
	return f.sync()
}

// sync flushes the folder's directory entries to disk. It does nothing on Windows, which refuses to
// sync a folder that is open for reading.
func (f *Files) sync() error {
	if runtime.GOOS == "windows" {
		return nil
	}
	d, err := os.Open(f.dir)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}

func (f *Files) read(name string, version uint64) (Record, error) {
	text, err := os.ReadFile(f.path(name, version))
	if err != nil {
		return Record{}, err
	}
	var r Record
	if err := json.Unmarshal(text, &r); err != nil || r.Version != version {
		return Record{}, fmt.Errorf("lease file %s is damaged: remove it when nobody uses the lease %s (%v)", f.path(name, version), name, err)
	}
	return r, nil
}
