package setting

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
)

// FileMax is the size limit of a file with settings, a secret or keys. It is the limit of a
// ConfigMap or a Secret in Kubernetes.
const FileMax = 1 << 20

// ReadFile reads a file of at most [FileMax] bytes.
func ReadFile(path string) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }() // nothing was written
	content, err := io.ReadAll(io.LimitReader(f, FileMax+1))
	if len(content) > FileMax {
		return nil, fmt.Errorf("%s is larger than the limit of 1 MiB; check that it is the right file", path)
	}
	return content, err
}

// ReadSecret reads the secret in the file at path. An empty file is an error. Users sometimes pass
// the secret itself instead of a path, so an error from opening the file quotes path only if it
// looks like a path.
func ReadSecret(path string) ([]byte, error) {
	content, err := ReadFile(path)
	if failed, ok := errors.AsType[*fs.PathError](err); ok && failed.Op == "open" && !isPath(path) {
		return nil, fmt.Errorf("%w; want the path of a file, not the secret itself", failed.Err)
	}
	if err == nil && Trim(string(content)) == "" {
		return nil, fmt.Errorf("%s is empty", path)
	}
	return content, err
}

var plainPath = regexp.MustCompile(`^(?:[a-z0-9_.~-]*/[a-z0-9_./-]*|[a-z0-9_-]+\.[a-z]{2,6}|[a-z_-]{1,15})$`)

func isPath(s string) bool {
	if plainPath.MatchString(s) {
		return true
	}
	dir := filepath.Dir(s)
	_, err := os.Stat(dir)
	return err == nil && len(dir) > 1
}
