package tlslayer

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"math/big"
)

// exporterLabel is the TLS exporter label for the channel binding.
const exporterLabel = "EXPORTER-troupe-handshake"

// Config holds a node's TLS settings for all of its layers. It is safe for concurrent use.
type Config struct{ tls *tls.Config }

// NewConfig generates the throwaway certificate that TLS demands of the accepting end. Nobody
// verifies the certificate, so it has no name and no period of validity.
func NewConfig() (*Config, error) {
	// Unlike those of ECDSA, the signatures of Ed25519 have a fixed size. A simulation depends on the
	// number of bytes that are sent.
	public, private, err := ed25519.GenerateKey(nil)
	if err != nil {
		return nil, fmt.Errorf("generate a key for encryption: %w", err)
	}
	template := &x509.Certificate{SerialNumber: big.NewInt(1)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	if err != nil {
		return nil, fmt.Errorf("generate a certificate for encryption: %w", err)
	}
	return &Config{&tls.Config{
		MinVersion:                  tls.VersionTLS13,
		Certificates:                []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: private}},
		InsecureSkipVerify:          true, // the caller authenticates the other end with the binding
		SessionTicketsDisabled:      true,
		DynamicRecordSizingDisabled: true,
	}}, nil
}
