package transport

import (
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// Keys are a certificate, its private key and the trusted authorities, read from PEM
// files, for [TLS]. Make them with [LoadKeys]. They are safe for concurrent use.
type Keys struct {
	loadMu sync.Mutex
	files  keyFiles
	needs  *requirements // see required; a pointer keeps Keys comparable
	loaded atomic.Pointer[loadedKeys]
}

// requirements are what a certificate must satisfy before a reload uses it.
type requirements struct {
	addrs  []string   // see RequireAddr
	allows [][]string // the patterns given to TLS
}

// required returns the requirements of k. The caller holds loadMu.
func (k *Keys) required() *requirements {
	if k.needs == nil {
		k.needs = &requirements{}
	}
	return k.needs
}

type keyFiles struct{ cert, key, authorities, revocations string }

type loadedKeys struct {
	cert        *tls.Certificate
	authorities *x509.CertPool
	revoked     map[serial]struct{}
	chains      [][]*x509.Certificate // from the certificate to an authority
	digest      digest                // of the files, taken before they were read
}

type digest [sha256.Size]byte

// digest covers the content of all files. A file that can't be read counts as empty.
func (f keyFiles) digest() digest {
	h := sha256.New()
	for _, name := range []string{f.cert, f.key, f.authorities, f.revocations} {
		b, _ := os.ReadFile(name)
		sum := sha256.Sum256(b)
		_, _ = h.Write(sum[:]) // never fails
	}
	return digest(h.Sum(nil))
}

// LoadKeys reads PEM files: a certificate (with its intermediates, if any), its private key, and
// the authorities to trust. It fails if they don't belong together.
func LoadKeys(certFile, keyFile, authoritiesFile string) (*Keys, error) {
	k := &Keys{files: keyFiles{cert: certFile, key: keyFile, authorities: authoritiesFile}}
	if err := k.Reload(); err != nil {
		return nil, err
	}
	return k, nil
}

// Reload reads the files again. New handshakes use the new keys; open connections stay.
//
// If other nodes would refuse the new keys, the error says why, and the previous keys stay in
// use: a file is incomplete, the key fits another certificate, or a new certificate is expired,
// revoked, of another authority, not for the address given to [Keys.RequireAddr], or no longer
// among the names given to [Keys.TLS]. To change authorities, keep both the old and the new one
// in the file for the transition.
func (k *Keys) Reload() error {
	k.loadMu.Lock()
	defer k.loadMu.Unlock()
	return k.load(k.files)
}

// RequireAddr fails unless the certificate is valid for the host of addr, a "host:port". Until
// release is called, [Keys.Reload] refuses certificates that aren't. remote.Start calls it for
// Config.Keys with the advertised address. release is never nil.
func (k *Keys) RequireAddr(addr string) (release func(), err error) {
	k.loadMu.Lock()
	defer k.loadMu.Unlock()
	l := k.loaded.Load()
	if l == nil {
		return func() {}, errors.New("the keys are empty: make them with LoadKeys")
	}
	if err := l.checkAddr(k.files, addr); err != nil {
		return func() {}, err
	}
	k.required().addrs = append(k.required().addrs, addr)
	return sync.OnceFunc(func() {
		k.loadMu.Lock()
		defer k.loadMu.Unlock()
		at := slices.Index(k.required().addrs, addr)
		k.required().addrs = slices.Delete(k.required().addrs, at, at+1)
	}), nil
}

// SetRevocationList makes the keys refuse every certificate that is on a revocation list, or whose
// chain has one that is. The file is PEM or DER; PEM may hold several lists. Each must be signed by
// one of the authorities or by an intermediate of the certificate. The file is read
// now and whenever the keys are loaded again. remote.Remote.RevalidateCertificates ends
// open connections with certificates on it. The date of the next update in a list is
// ignored.
func (k *Keys) SetRevocationList(file string) error {
	k.loadMu.Lock()
	defer k.loadMu.Unlock()
	files := k.files
	files.revocations = file
	return k.load(files)
}

// load reads files and keeps them if they are good.
func (k *Keys) load(files keyFiles) error {
	l, err := files.load()
	if err == nil {
		err = k.checkSuccessor(files, l)
	}
	if err == nil {
		k.files = files
		k.loaded.Store(l)
	}
	return err
}

// checkSuccessor returns an error if other nodes would refuse a new certificate. A list that
// revokes the certificate in use is accepted: there is no better one to keep.
func (k *Keys) checkSuccessor(files keyFiles, next *loadedKeys) error {
	now := k.loaded.Load()
	if now == nil || now.cert.Leaf.Equal(next.cert.Leaf) {
		return nil
	}
	for _, addr := range k.required().addrs {
		if err := next.checkAddr(files, addr); err != nil {
			return err
		}
	}
	if err := checkRevoked(next.isRevoked, next.chains...); err != nil {
		return fmt.Errorf("%s: %w by %s; issue a new certificate", files.cert, err, files.revocations)
	}
	for _, allow := range k.required().allows {
		if matchesAny(allow, now.cert.Leaf) && !matchesAny(allow, next.cert.Leaf) {
			return fmt.Errorf("%s: no name in the new certificate is in TLS.Allow %q; issue it for such a name, or allow the new name on all nodes first", files.cert, allow)
		}
	}
	return nil
}

func (l *loadedKeys) checkAddr(files keyFiles, addr string) error {
	if err := verifyAddr(l.cert.Leaf, addr); err != nil {
		return fmt.Errorf("%s: %w; issue it for that host, or advertise a host that it names", files.cert, err)
	}
	return nil
}

func (l *loadedKeys) isRevoked(c *x509.Certificate) bool {
	_, revoked := l.revoked[serialOf(c)]
	return revoked
}

func (f keyFiles) load() (*loadedKeys, error) {
	l := &loadedKeys{digest: f.digest(), authorities: x509.NewCertPool()}
	cert, err := loadKeyPair(f.cert, f.key)
	if err != nil {
		return nil, fmt.Errorf("load certificate %s and key %s: %w", f.cert, f.key, err)
	}
	l.cert = &cert
	authorities, err := loadAuthorities(f.authorities)
	if err != nil {
		return nil, err
	}
	for _, a := range authorities {
		l.authorities.AddCert(a)
	}
	if err := validateUses(l.cert); err != nil {
		return nil, fmt.Errorf("%s: %w", f.cert, err)
	}
	intermediates := x509.NewCertPool()
	for _, der := range cert.Certificate[1:] {
		c, err := x509.ParseCertificate(der)
		if err != nil {
			return nil, fmt.Errorf("load certificate %s: %w", f.cert, err)
		}
		intermediates.AddCert(c)
	}
	for _, use := range []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth} {
		opts := x509.VerifyOptions{Roots: l.authorities, Intermediates: intermediates, KeyUsages: []x509.ExtKeyUsage{use}}
		if l.chains, err = cert.Leaf.Verify(opts); err != nil {
			return nil, fmt.Errorf("certificate %s does not hold against %s: %w", f.cert, f.authorities, err)
		}
	}
	if l.revoked, err = loadRevocations(f.revocations, slices.Concat(authorities, slices.Concat(l.chains...))); err != nil {
		return nil, err
	}
	return l, nil
}

// loadKeyPair is tls.LoadX509KeyPair that refuses an incomplete chain file.
func loadKeyPair(certFile, keyFile string) (tls.Certificate, error) {
	cert, err := os.ReadFile(certFile)
	if err != nil {
		return tls.Certificate{}, err
	}
	key, err := os.ReadFile(keyFile)
	if err != nil {
		return tls.Certificate{}, err
	}
	if _, err := pemBlocks(cert); err != nil {
		return tls.Certificate{}, err
	}
	return tls.X509KeyPair(cert, key)
}

// loadAuthorities reads all certificates of a PEM file.
func loadAuthorities(file string) ([]*x509.Certificate, error) {
	b, err := os.ReadFile(file)
	if err != nil {
		return nil, fmt.Errorf("load authorities: %w", err)
	}
	blocks, err := pemBlocks(b)
	if err != nil {
		return nil, fmt.Errorf("load authorities %s: %w", file, err)
	}
	var all []*x509.Certificate
	for _, block := range blocks {
		if block.Type != "CERTIFICATE" {
			continue
		}
		c, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return nil, fmt.Errorf("load authorities %s: %w", file, err)
		}
		all = append(all, c)
	}
	if len(all) == 0 {
		return nil, fmt.Errorf("load authorities %s: %w", file, errors.New("no certificate; it must be PEM"))
	}
	return all, nil
}

// Expires returns the time from which other nodes refuse the certificate in use: the earliest end
// of a certificate in its chain, including the authority. Of several chains the longest-lived counts.
func (k *Keys) Expires() (end time.Time) {
	for _, chain := range k.loaded.Load().chains {
		first := slices.MinFunc(chain, func(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) })
		if first.NotAfter.After(end) {
			end = first.NotAfter
		}
	}
	return end
}

// TLS returns the TLS settings that make [TCP] use these keys; allow becomes TLS.Allow.
func (k *Keys) TLS(allow ...string) *TLS {
	k.loadMu.Lock()
	defer k.loadMu.Unlock()
	if len(allow) > 0 && !slices.ContainsFunc(k.required().allows, func(known []string) bool { return slices.Equal(known, allow) }) {
		k.required().allows = append(k.required().allows, slices.Clone(allow))
	}
	return &TLS{
		Certificate: func() (*tls.Certificate, error) { return k.loaded.Load().cert, nil },
		Authorities: func() (*x509.CertPool, error) { return k.loaded.Load().authorities, nil },
		Revoked:     func(c *x509.Certificate) bool { return k.loaded.Load().isRevoked(c) },
		Allow:       allow,
	}
}

// KeyWatch finds out whether the files of keys have changed. Make one with [Keys.Watch].
// Only one goroutine at a time may use it; it starts none.
type KeyWatch struct {
	keys *Keys
	seen digest
}

// Watch returns a watch for changes since the keys were last loaded.
func (k *Keys) Watch() *KeyWatch { return &KeyWatch{keys: k, seen: k.loaded.Load().digest} }

// Check loads the keys again if their files have changed since the last check, and
// reports whether it has. After an error, the next Check tries again.
func (w *KeyWatch) Check() (loaded bool, err error) {
	w.keys.loadMu.Lock()
	files := w.keys.files
	w.keys.loadMu.Unlock()
	now := files.digest()
	if now == w.seen {
		return false, nil
	}
	if err := w.keys.Reload(); err != nil {
		return false, err
	}
	w.seen = now
	return true, nil
}
