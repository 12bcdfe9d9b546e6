package transport

import (
	"bytes"
	"cmp"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"slices"

	"github.com/troupe-go/troupe/internal/ops/pemfile"
	"github.com/troupe-go/troupe/internal/wire"
)

// ErrRevoked is wrapped by the error for a certificate that is refused because it has been revoked;
// see TLS.Revoked.
var ErrRevoked = errors.New("it is revoked")

// serial identifies a certificate: its number is unique for its issuer.
type serial struct{ issuer, number string }

func serialOf(c *x509.Certificate) serial {
	return serial{string(c.RawIssuer), c.SerialNumber.String()}
}

// loadRevocations returns the certificates that the lists in file revoke. An empty file name means
// that there are none. The map is never nil: even with an error, it holds the entries of the usable
// lists.
func loadRevocations(file string, authorities []*x509.Certificate) (map[serial]struct{}, error) {
	revoked := map[serial]struct{}{}
	if file == "" {
		return revoked, nil
	}
	b, err := pemfile.Read(file)
	if err != nil {
		return revoked, fmt.Errorf("load revocations: %w", err)
	}
	blocks, failure := pemfile.Blocks(b)
	if len(blocks) == 0 && failure == nil {
		blocks = []*pem.Block{{Bytes: b}} // no PEM blocks, so assume DER
	}
	for _, block := range blocks {
		list, err := x509.ParseRevocationList(block.Bytes)
		if err == nil && !signedByAny(list, authorities) {
			err = fmt.Errorf("a list of %q is not signed by one of the authorities; remove the list if that authority is no longer "+
				"trusted, or add the authority to their file if it is an intermediate", wire.Printable(list.Issuer.String()))
		}
		if err != nil {
			failure = cmp.Or(failure, err)
			continue
		}
		// The parser ignores whatever follows the list, which may be another one.
		if rest := block.Bytes[len(list.Raw):]; len(bytes.Trim(rest, " \t\r\n\x00")) > 0 {
			failure = cmp.Or(failure, errors.New("more data follows a list in the format DER; convert each list to PEM before you join them"))
		}
		for _, e := range list.RevokedCertificateEntries {
			revoked[serial{string(list.RawIssuer), e.SerialNumber.String()}] = struct{}{}
		}
	}
	if failure != nil {
		return revoked, fmt.Errorf("load revocations %s: %w", file, failure)
	}
	return revoked, nil
}

// checkRevoked returns an error that names the first revoked certificate in the chains.
func checkRevoked(revoked func(*x509.Certificate) bool, chains ...[]*x509.Certificate) error {
	for _, chain := range chains {
		if at := slices.IndexFunc(chain, revoked); at >= 0 {
			c := chain[at]
			return fmt.Errorf("the certificate %q, number %v: %w", wire.Printable(c.Subject.String()), c.SerialNumber, ErrRevoked)
		}
	}
	return nil
}

func signedByAny(list *x509.RevocationList, authorities []*x509.Certificate) bool {
	for _, a := range authorities {
		if list.CheckSignatureFrom(a) == nil {
			return true
		}
	}
	return false
}
