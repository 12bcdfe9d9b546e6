package postgres

import (
	"crypto/tls"
	"encoding/pem"
	"net/url"
	"os"
	"regexp"
	"strings"

	"github.com/troupe-go/troupe/persistence/storekit"
)

// ClientTLS exposes the store's client certificate, so that the doctor can warn before it expires.
// The GetClientCertificate function of the returned config reads the chain, without the private
// key, from the file named by sslcert or PGSSLCERT. ClientTLS returns nil if neither is set.
func (s *Store) ClientTLS() *tls.Config {
	file := certificateFile(s.writing.Config().ConnString())
	if file == "" {
		return nil
	}
	return &tls.Config{GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
		rest, err := storekit.ReadText(file)
		chain := new(tls.Certificate)
		for block, rest := pem.Decode(rest); block != nil; block, rest = pem.Decode(rest) {
			if block.Type == "CERTIFICATE" {
				chain.Certificate = append(chain.Certificate, block.Bytes)
			}
		}
		return chain, err
	}}
}

var certificateKeyword = regexp.MustCompile(`(?:^|\s)sslcert\s*=\s*('[^']*'|\S+)`)

// certificateFile returns the path of the client certificate, from sslcert in the connection string
// or else from PGSSLCERT. pgx doesn't expose this setting.
func certificateFile(connection string) string {
	if u, err := url.Parse(connection); err == nil && u.Query().Has("sslcert") {
		return u.Query().Get("sslcert")
	}
	if m := certificateKeyword.FindStringSubmatch(connection); m != nil {
		return strings.Trim(m[1], "'")
	}
	return os.Getenv("PGSSLCERT")
}
