package setting

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// FileMax is the size limit of a file with settings, a secret or keys. It is the limit of a
// ConfigMap or a Secret in Kubernetes.
const FileMax = 1 << 20

// ReadText reads a text file that a user has written, such as a configuration or a PEM file, and
// decodes it with [DecodeText]. It fails if the file has more than limit bytes. limit must be a
// multiple of 1 MiB. Each error is an [fs.PathError].
func ReadText(path string, limit int) ([]byte, error) {
	content, err := readBytes(path, limit)
	if err != nil {
		return nil, err
	}
	if content, err = DecodeText(content); err != nil {
		return nil, &fs.PathError{Op: "read", Path: path, Err: err}
	}
	return content, nil
}

// DecodeText returns text as UTF-8 without a byte order mark. Some editors and shells on Windows
// write that mark, or use UTF-16. Text without a mark is returned unchanged, even if it isn't valid
// UTF-8, because replacing the invalid bytes would silently change a password or a name. For
// the same reason, damaged UTF-16 is an error.
func DecodeText(text []byte) ([]byte, error) {
	decoded, _, _ := transform.Bytes(unicode.BOMOverride(transform.Nop), text)
	// The decoder never fails. It writes the replacement character where its input is invalid.
	if bytes.Contains(decoded, []byte("\uFFFD")) && !bytes.Contains(text, []byte("\uFFFD")) {
		return nil, errors.New("the text begins as UTF-16, but is damaged or continues in another encoding; save it as UTF-8")
	}
	return decoded, nil
}

func readBytes(path string, limit int) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }() // nothing was written
	content, err := io.ReadAll(io.LimitReader(f, int64(limit)+1))
	if len(content) > limit {
		tooLarge := fmt.Errorf("it is larger than the limit of %d MiB; check that it is the right file", limit>>20)
		return nil, &fs.PathError{Op: "read", Path: path, Err: tooLarge}
	}
	return content, err
}

// ReadToken reads a token or a password from the text file at path, and removes the white space
// around it. An empty file is an error.
func ReadToken(path string) (string, error) {
	content, err := ReadText(path, FileMax)
	return Trim(string(content)), checkSecret(path, content, err)
}

// ReadBinarySecret reads the shared secret of a cluster from the file at path. It decodes nothing,
// because the secret may be random bytes that happen to begin like a byte order mark, and all nodes
// must derive their keys from the same bytes. An empty file is an error.
func ReadBinarySecret(path string) ([]byte, error) {
	content, err := readBytes(path, FileMax)
	return content, checkSecret(path, content, err)
}

// checkSecret returns the error to report after reading a secret from path has returned content and
// err. Users sometimes pass the secret itself instead of a path, so an error from opening the file
// quotes path only if it looks like a path.
func checkSecret(path string, content []byte, err error) error {
	if failed, ok := errors.AsType[*fs.PathError](err); ok && failed.Op == "open" && !isPath(path) {
		return fmt.Errorf("%w; want the path of a file, not the secret itself", failed.Err)
	}
	if err == nil && Trim(string(content)) == "" {
		return fmt.Errorf("%s is empty", path)
	}
	return err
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
