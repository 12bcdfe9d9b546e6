package pemfile

import (
	"bytes"
	"fmt"
	"slices"
	"sync"

	"github.com/troupe-go/troupe/internal/ops/setting"
)

// Reloader holds the value that was last parsed successfully from some PEM files. Create it with
// [Load]. It is safe for concurrent use.
type Reloader[T any] struct {
	paths []string
	parse func(contents [][]byte) (T, error)

	// mu is held while the files are read, so that older contents can't replace newer ones.
	mu       sync.Mutex
	contents [][]byte // contents from which value was parsed
	value    T
	reported string // text of the last error that Current has reported; empty after a success
}

// Load reads the files at paths, and passes their contents to parse in the same order. Unlike a
// reload, it leaves damaged PEM blocks to parse, because there is no earlier value to prefer.
func Load[T any](parse func(contents [][]byte) (T, error), paths ...string) (*Reloader[T], error) {
	r := &Reloader[T]{paths: paths, parse: parse}
	var err error
	if r.contents, err = r.read(); err != nil {
		return nil, err
	}
	r.value, err = parse(r.contents)
	return r, err
}

// Current reads the files again, and returns their value. If they are unusable, as while they are
// being replaced, it returns the previous value, and calls report once for each new error. report
// may be nil.
func (r *Reloader[T]) Current(report func(error)) T {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch err := r.reload(); {
	case err == nil:
		r.reported = ""
	case report != nil && err.Error() != r.reported:
		r.reported = err.Error()
		report(err)
	}
	return r.value
}

func (r *Reloader[T]) reload() error {
	contents, err := r.read()
	if err != nil || slices.EqualFunc(contents, r.contents, bytes.Equal) {
		return err
	}
	for i, content := range contents {
		if _, err := Blocks(content); err != nil {
			return fmt.Errorf("%s: %w", r.paths[i], err)
		}
	}
	value, err := r.parse(contents)
	if err == nil {
		r.contents, r.value = contents, value
	}
	return err
}

func (r *Reloader[T]) read() (contents [][]byte, _ error) {
	for _, path := range r.paths {
		content, err := ReadAtMost(path, setting.FileMax)
		if err != nil {
			return nil, err
		}
		contents = append(contents, content)
	}
	return contents, nil
}
