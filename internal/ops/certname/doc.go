// Package certname matches the names in a certificate against the patterns of transport.TLS.Allow and
// remote.CertificateClass.
package certname
