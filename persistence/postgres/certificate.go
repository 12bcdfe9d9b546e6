package postgres

import (
	"crypto/tls"
	"encoding/pem"
	"net/url"
	"os"
	"regexp"
	"strings"
)

// ClientTLS returns a config whose GetClientCertificate reads the chain that sslcert or PGSSLCERT names, without
// its key; or nil if there is none. With it, the doctor reports a client certificate that expires.
func (s *Store) ClientTLS() *tls.Config {
	file := certificateFile(s.writing.Config().ConnString())
	if file == "" {
		return nil
	}
	return &tls.Config{GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
		rest, err := os.ReadFile(file)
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

// certificateFile returns the setting sslcert, which the driver doesn't expose.
func certificateFile(connection string) string {
	if u, err := url.Parse(connection); err == nil && u.Query().Has("sslcert") {
		return u.Query().Get("sslcert")
	}
	if m := certificateKeyword.FindStringSubmatch(connection); m != nil {
		return strings.Trim(m[1], "'")
	}
	return os.Getenv("PGSSLCERT")
}
