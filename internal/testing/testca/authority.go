package testca

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"math/big"
	"time"
)

// Authority signs certificates, and revocation lists. It is immutable, so goroutines may
// share it. Make one with [New].
type Authority struct {
	cert  *x509.Certificate
	key   *ecdsa.PrivateKey
	names []string
}

// New creates a root authority with a new key. The certificates that it issues are valid for names,
// unless the option [For] overrides them.
func New(names ...string) *Authority {
	root := template("authority")
	root.NotAfter = root.NotAfter.AddDate(1, 0, 0) // outlives the certificates that it issues
	root.IsCA, root.BasicConstraintsValid = true, true
	root.KeyUsage = x509.KeyUsageCertSign | x509.KeyUsageCRLSign
	signed := new(Authority).sign(root)
	return &Authority{signed.Leaf, signed.PrivateKey.(*ecdsa.PrivateKey), names}
}

// Issue returns a new node certificate and its private key. It applies options before signing, and
// sets the result's Leaf field.
func (a *Authority) Issue(options ...Option) *tls.Certificate { return a.sign(a.node(options)) }

// SelfSigned returns the same certificate as [Authority.Issue], but signed by its own
// key.
func (a *Authority) SelfSigned(options ...Option) *tls.Certificate {
	return new(Authority).sign(a.node(options))
}

// Intermediate returns a new intermediate authority that is signed by a. It applies options to the
// new authority's certificate before signing.
func (a *Authority) Intermediate(options ...Option) *Authority {
	c := template("intermediate")
	c.IsCA, c.BasicConstraintsValid, c.KeyUsage = true, true, a.cert.KeyUsage
	for _, change := range options {
		change(c)
	}
	signed := a.sign(c)
	return &Authority{signed.Leaf, signed.PrivateKey.(*ecdsa.PrivateKey), a.names}
}

// Certificate returns the authority's own certificate.
func (a *Authority) Certificate() *x509.Certificate { return a.cert }

// Pool returns a pool that trusts this authority.
func (a *Authority) Pool() *x509.CertPool {
	p := x509.NewCertPool()
	p.AddCert(a.cert)
	return p
}

// Revoke returns a revocation list in PEM with exactly these certificates.
func (a *Authority) Revoke(certs ...*x509.Certificate) []byte {
	now := time.Now()
	list := &x509.RevocationList{Number: serial(), ThisUpdate: now, NextUpdate: now.Add(lifetime)}
	for _, c := range certs {
		list.RevokedCertificateEntries = append(list.RevokedCertificateEntries, x509.RevocationListEntry{SerialNumber: c.SerialNumber, RevocationTime: now})
	}
	der := must(x509.CreateRevocationList(rand.Reader, list, a.cert, a.key))
	return pem.EncodeToMemory(&pem.Block{Type: "X509 CRL", Bytes: der})
}

const lifetime = 24 * time.Hour

func template(commonName string) *x509.Certificate {
	now := time.Now()
	return &x509.Certificate{
		SerialNumber: serial(), Subject: pkix.Name{CommonName: commonName},
		NotBefore: now.Add(-time.Hour), NotAfter: now.Add(lifetime),
	}
}

// node returns the unsigned certificate of a node.
func (a *Authority) node(options []Option) *x509.Certificate {
	c := template("node")
	c.KeyUsage = x509.KeyUsageDigitalSignature
	For(a.names...)(c)
	Uses(x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth)(c)
	for _, change := range options {
		change(c)
	}
	return c
}

// sign generates a key and signs a certificate for it from the template c. If a is the zero
// Authority, the certificate is self-signed.
func (a *Authority) sign(c *x509.Certificate) *tls.Certificate {
	key := must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
	parent, signer := a.cert, a.key
	if parent == nil {
		parent, signer = c, key
	}
	der := must(x509.CreateCertificate(rand.Reader, c, parent, &key.PublicKey, signer))
	return &tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key, Leaf: must(x509.ParseCertificate(der))}
}

func serial() *big.Int { return must(rand.Int(rand.Reader, big.NewInt(1<<62))) }

// must returns v, or panics if err isn't nil. It is for errors that only a mistake in the test can
// cause.
func must[T any](v T, err error) T {
	if err != nil {
		panic(fmt.Sprintf("testca: an option can't be in a certificate: %v", err))
	}
	return v
}
