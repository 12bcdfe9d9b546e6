package config

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"reflect"
	"regexp"
	"strings"
	"sync/atomic"

	"github.com/troupe-go/troupe/internal/ops/setting"
	"github.com/troupe-go/troupe/remote"
	"github.com/troupe-go/troupe/remote/transport"
)

// secretText is a secret in a field that is a text.
type secretText string

// secret is how secrets are written.
type secret struct {
	// File is a file with the secret. White space at its ends doesn't count.
	File string
	// Variable is the name of an environment variable with the secret, instead of File.
	Variable string

	given string // by a variable of this package
}

// variableName matches names that can't be mistaken for a secret.
var variableName = regexp.MustCompile(`^(?:[A-Z][A-Z0-9]*(?:_+[A-Z0-9]+)+|[a-z]+(?:_[a-z]+)+|[A-Z]{1,15})$`)

// unreplaced matches a reference that a deployment has failed to expand. As a secret, anybody could guess it.
var unreplaced = regexp.MustCompile(`^\$(?:\{\w+\}|\(\w+\))$`)

// read returns the secret with its line end and byte order mark. Remoting treats a secret with them
// and without them as the same, and must still prove either form to nodes of release 0.2.
func (s secret) read() (string, error) {
	switch {
	case unreplaced.MatchString(setting.Trim(s.given)):
		return "", errors.New("has a placeholder that nothing has replaced; to name another variable, write {variable: NAME}")
	case s.given != "":
		return s.given, nil
	case (s.File == "") == (s.Variable == ""):
		return "", errors.New("want either file or variable, which say where the secret is")
	case s.File != "":
		content, err := setting.ReadSecret(s.File)
		return strings.TrimSpace(string(content)), err
	case setting.Trim(os.Getenv(s.Variable)) != "":
		return os.Getenv(s.Variable), nil
	case variableName.MatchString(s.Variable):
		return "", fmt.Errorf("the variable %s isn't set", s.Variable)
	}
	return "", errors.New("no variable has that name; write the name alone, as in {variable: SHOP_TOKEN}, not ${SHOP_TOKEN} or the secret")
}

func (s secret) text() (secretText, error) {
	t, err := s.read()
	t = setting.Trim(t)
	if strings.ContainsAny(t, "\x00\r\n") {
		return "", errors.New("the secret must be one line in UTF-8, because it is sent in an HTTP header")
	}
	return secretText(t), err
}

func (s secret) shared() (remote.Secret, error) {
	t, err := s.read()
	if err != nil {
		return remote.Secret{}, err
	}
	return remote.NewSecret([]byte(t))
}

// checkSizes refuses files that are too large for keys, or endless, before a library reads them whole.
func checkSizes(paths ...string) error {
	for _, path := range paths {
		if info, err := os.Stat(path); err == nil && (info.Size() > setting.FileMax || info.Mode()&os.ModeDevice != 0) {
			return fmt.Errorf("%s is no file of at most 1 MiB; check that it is the right file", path)
		}
	}
	return nil
}

// nodeFiles is how the TLS of remoting is written. The files are in PEM.
type nodeFiles struct {
	// Certificate and Key name the files with this node's certificate and private key.
	Certificate, Key string
	// Authorities is the file with the certificates of the authorities to trust.
	Authorities string
	// Revocations is a file with the lists of revoked certificates. Default: none.
	Revocations string
	// Allow are patterns, one of which must match a name in the other end's certificate, such
	// as "*.shop.internal". Default empty: every certificate that an authority has issued.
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

// watchKeys makes remoting notice when the files of its keys change.
func (d *decoder) watchKeys(c *remote.Config) {
	if tcp, ok := c.Transport.(*transport.TCP); ok && c.Keys == nil {
		c.Keys = d.keys[tcp.TLS]
	}
}

// tlsFiles is how other TLS is written. The files are in PEM.
type tlsFiles struct {
	// Certificate and Key name the files with the certificate to present and its private key. Both
	// are read for each connection, so they can be replaced at any time.
	Certificate, Key string
	// Authorities is the file with the certificates of the authorities to trust. Default: those
	// that the system trusts.
	Authorities string
	// ServerName is the name that the server's certificate must have. Default: the host that is
	// called.
	ServerName string
	// ClientCertificates makes this server refuse clients without a certificate of one of the
	// Authorities.
	ClientCertificates bool
}

func (f tlsFiles) config() (*tls.Config, error) {
	if err := checkSizes(f.Certificate, f.Key, f.Authorities); err != nil {
		return nil, err
	}
	c := &tls.Config{ServerName: f.ServerName}
	if f.Authorities != "" {
		content, err := os.ReadFile(f.Authorities)
		if err != nil {
			return nil, err
		}
		c.RootCAs = x509.NewCertPool()
		if !c.RootCAs.AppendCertsFromPEM(content) {
			return nil, fmt.Errorf("%s has no certificate; it must be PEM", f.Authorities)
		}
	}
	if f.ClientCertificates {
		if c.RootCAs == nil {
			return nil, errors.New("clientCertificates needs authorities")
		}
		c.ClientCAs, c.ClientAuth = c.RootCAs, tls.RequireAndVerifyClientCert
	}
	if f.Certificate == "" && f.Key == "" {
		return c, nil
	}
	first, err := tls.LoadX509KeyPair(f.Certificate, f.Key)
	if err != nil {
		return nil, fmt.Errorf("load certificate %q and key %q: %w", f.Certificate, f.Key, err)
	}
	latest := new(atomic.Pointer[tls.Certificate])
	latest.Store(&first)
	current := func() (*tls.Certificate, error) {
		// Files that don't belong together are being replaced at the moment.
		if now, err := tls.LoadX509KeyPair(f.Certificate, f.Key); err == nil {
			latest.Store(&now)
		}
		return latest.Load(), nil
	}
	c.GetCertificate = func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return current() }
	c.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return current() }
	return c, nil
}

func (c catalog) isSecret(t reflect.Type) bool {
	all := c[t]
	return len(all) == 1 && all[0].written == reflect.TypeFor[secret]()
}
