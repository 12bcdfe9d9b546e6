package cassandraserver

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/troupe-go/troupe/internal/testing/testca"
)

// ClientFiles returns the PEM files for a client of a cluster with [Options.TLS]: a certificate
// that the servers accept, its key, and the authority of the servers. The servers' certificate
// names their IP addresses.
func (c *Cluster) ClientFiles() (cert, key, authorities string) { return c.clientDir().Files() }

func (c *Cluster) clientDir() testca.Dir { return testca.Dir(filepath.Join(c.dir, "client")) }
func (c *Cluster) serverDir() testca.Dir { return testca.Dir(filepath.Join(c.dir, "server")) }
func (c *Cluster) keystore() string      { return filepath.Join(c.dir, "keystore.pem") }

func (c *Cluster) issueCertificates() error {
	var names []string
	for _, s := range c.Servers {
		names = append(names, s.clients.Addr().String())
	}
	authority := testca.New(names...)
	for _, dir := range []testca.Dir{c.clientDir(), c.serverDir()} {
		if err := errors.Join(os.Mkdir(string(dir), 0o700), dir.Show(authority.Issue()), dir.Trust(authority)); err != nil {
			return err
		}
	}
	// Cassandra reads the key and the certificate from one file.
	certFile, keyFile, _ := c.serverDir().Files()
	key, keyErr := os.ReadFile(keyFile)
	cert, certErr := os.ReadFile(certFile)
	return errors.Join(keyErr, certErr, os.WriteFile(c.keystore(), append(key, cert...), 0o600))
}

// encryptionOptions returns the YAML of client_encryption_options.
func (c *Cluster) encryptionOptions() string {
	_, _, authorities := c.serverDir().Files()
	return fmt.Sprintf("{enabled: true, optional: false, require_client_auth: %t, keystore: %q, truststore: %q, "+
		"ssl_context_factory: {class_name: org.apache.cassandra.security.PEMBasedSslContextFactory}}",
		c.opt.RequireClientCertificate, c.keystore(), authorities)
}
