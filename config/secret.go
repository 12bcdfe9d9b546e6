package config

import (
	"errors"
	"fmt"
	"os"
	"reflect"
	"regexp"
	"strings"

	"github.com/troupe-go/troupe/internal/ops/setting"
	"github.com/troupe-go/troupe/remote"
	"github.com/troupe-go/troupe/remote/transport"
)

// secretText is the type that the decoder substitutes for a string field that holds a secret, such
// as a token.
type secretText string

// secret specifies where a secret is read from.
type secret struct {
	// File is the path of a file that contains the secret. Leading and trailing white space is
	// ignored.
	File string
	// Variable is the name of an environment variable with the secret, instead of File.
	Variable string

	given string // the secret itself, if a TROUPE_ variable supplied it
}

// variableName matches strings that are clearly the name of an environment variable rather than a
// secret, and so are safe to quote in an error.
var variableName = regexp.MustCompile(`^(?:[A-Z][A-Z0-9]*(?:_+[A-Z0-9]+)+|[a-z]+(?:_[a-z]+)+|[A-Z]{1,15})$`)

// unreplaced matches a reference such as ${NAME} that the deployment has failed to expand. It must
// not be accepted as a secret, because anybody could guess it.
var unreplaced = regexp.MustCompile(`^\$(?:\{\w+\}|\(\w+\))$`)

// read returns the secret from its file or variable. It doesn't strip a byte order mark, or the
// line break of a variable. Package remote ignores those characters, but needs the original bytes
// as well, because nodes of release 0.11 dial with those first.
func (s secret) read(readFile func(path string) (string, error)) (string, error) {
	switch {
	case unreplaced.MatchString(setting.Trim(s.given)):
		return "", errors.New("has a placeholder that nothing has replaced; to name another variable, write {variable: NAME}")
	case s.given != "":
		return s.given, nil
	case (s.File == "") == (s.Variable == ""):
		return "", errors.New("want either file or variable, which say where the secret is")
	case s.File != "":
		return readFile(s.File)
	case setting.Trim(os.Getenv(s.Variable)) != "":
		return os.Getenv(s.Variable), nil
	case variableName.MatchString(s.Variable):
		return "", fmt.Errorf("the variable %s isn't set", s.Variable)
	}
	return "", errors.New("no variable has that name; write the name alone, as in {variable: SHOP_TOKEN}, not ${SHOP_TOKEN} or the secret")
}

func (s secret) text() (secretText, error) {
	t, err := s.read(setting.ReadToken)
	t = setting.Trim(t)
	if strings.ContainsAny(t, "\x00\r\n") {
		return "", errors.New("the secret must be one line in UTF-8, because it is sent in an HTTP header")
	}
	return secretText(t), err
}

func (s secret) shared() (remote.Secret, error) {
	t, err := s.read(func(path string) (string, error) {
		content, err := setting.ReadBinarySecret(path)
		return strings.TrimSpace(string(content)), err
	})
	if err != nil {
		return remote.Secret{}, err
	}
	return remote.NewSecret([]byte(t))
}

// checkSizes returns an error if one of the paths is a device, or a file larger than 1 MiB. Call it
// before passing key files to a library that reads them whole.
func checkSizes(paths ...string) error {
	for _, path := range paths {
		if info, err := os.Stat(path); err == nil && (info.Size() > setting.FileMax || info.Mode()&os.ModeDevice != 0) {
			return fmt.Errorf("%s is no file of at most 1 MiB; check that it is the right file", path)
		}
	}
	return nil
}

// nodeFiles configures TLS for the connections between nodes. The files are in PEM format.
type nodeFiles struct {
	// Certificate and Key name the files with this node's certificate and private key.
	Certificate, Key string
	// Authorities is the file with the certificates of the authorities to trust.
	Authorities string
	// Revocations is a file with the lists of revoked certificates. Default: none.
	Revocations string
	// Allow lists name patterns such as "*.shop.internal", one of which must match a name in the
	// peer's certificate. Default empty: every certificate that an authority has issued.
	Allow []string
}

func nodeTLS(d *decoder, written any) (any, error) {
	files := written.(*nodeFiles)
	if err := checkSizes(files.Certificate, files.Key, files.Authorities); err != nil {
		return nil, err
	}
	keys, err := transport.LoadKeys(files.Certificate, files.Key, files.Authorities)
	if err == nil && files.Revocations != "" {
		err = keys.SetRevocationList(files.Revocations)
	}
	if err != nil {
		return nil, err
	}
	t := keys.TLS(files.Allow...)
	d.keys[t] = keys
	return t, nil
}

// watchKeys sets c.Keys to the keys that were loaded for c's transport, so that package remote
// notices when the key files change.
func (d *decoder) watchKeys(c *remote.Config) {
	if tcp, ok := c.Transport.(*transport.TCP); ok && c.Keys == nil {
		c.Keys = d.keys[tcp.TLS]
	}
}

func (c catalog) isSecret(t reflect.Type) bool {
	all := c[t]
	return len(all) == 1 && all[0].written == reflect.TypeFor[secret]()
}
