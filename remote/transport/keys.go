package transport

import (
	"cmp"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/troupe-go/troupe/internal/base/opaque"
)

// Keys are a certificate, its private key and the trusted authorities, read from PEM
// files, for [TLS]. Make them with [LoadKeys]. They are safe for concurrent use.
type Keys struct {
	loadMu sync.Mutex
	files  keyFiles
	needs  *requirements // see required; a pointer keeps Keys comparable
	loaded opaque.Pointer[loadedKeys]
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
	identity
	trusted     []*x509.Certificate
	authorities *x509.CertPool // of trusted
	revoked     map[serial]struct{}
	digest      digest // of the files, taken before they were read
}

// identity is the node's own certificate.
type identity struct {
	cert   *tls.Certificate
	chains [][]*x509.Certificate // from the certificate to an authority
}

// equal reports whether handshakes have the same outcome with both keys.
func (l *loadedKeys) equal(o *loadedKeys) bool {
	return l.cert.Leaf.Equal(o.cert.Leaf) && l.authorities.Equal(o.authorities) && maps.Equal(l.revoked, o.revoked)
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
// The certificate, the authorities and the revocation lists are loaded independently, so a removed
// authority or a revocation applies whatever is wrong with the other files. The error names each
// part that is unusable, and the previous version of that part stays in use: a file is incomplete,
// the key fits another certificate, or a new certificate is expired, revoked, of another authority,
// not for the address given to [Keys.RequireAddr], or no longer among the names given to
// [Keys.TLS]. To change authorities, keep both the old and the new one in the file for the transition.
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
	l := opaque.Load(&k.loaded)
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

// load reads files, and uses each part that is good. The first load needs all parts.
func (k *Keys) load(files keyFiles) error {
	before := opaque.Load(&k.loaded)
	next := *cmp.Or(before, &loadedKeys{})
	next.digest = files.digest()
	trustErr := next.loadAuthorities(files.authorities)
	if trustErr != nil && before == nil {
		_, err := files.loadKeyPair()
		return errors.Join(err, trustErr)
	}
	own, ownErr := files.loadIdentity(next.authorities)
	if ownErr != nil && before == nil {
		return ownErr
	}
	revoked, listErr := loadRevocations(files.revocations, slices.Concat(next.trusted, slices.Concat(own.chains...)))
	if ownErr == nil && before != nil {
		ownErr = k.checkSuccessor(files, own, next.withRevocations(revoked, listErr))
	}
	if ownErr == nil {
		next.identity = own
	} else { // a list may be signed by an intermediate of the certificate that stays in use
		signers := slices.Concat(next.trusted, slices.Concat(own.chains...), slices.Concat(next.chains...))
		revoked, listErr = loadRevocations(files.revocations, signers)
	}
	if listErr == nil {
		k.files = files
	}
	opaque.Store(&k.loaded, next.withRevocations(revoked, listErr))
	return errors.Join(ownErr, trustErr, listErr)
}

// withRevocations returns l with the result of loadRevocations. A file with an error only adds revocations.
func (l loadedKeys) withRevocations(revoked map[serial]struct{}, err error) *loadedKeys {
	if err != nil {
		maps.Copy(revoked, l.revoked)
	}
	l.revoked = revoked
	return &l
}

// checkSuccessor returns an error if other nodes would refuse a new certificate. A list that
// revokes the certificate in use is accepted: there is no better one to keep.
func (k *Keys) checkSuccessor(files keyFiles, next identity, now *loadedKeys) error {
	if now.cert.Leaf.Equal(next.cert.Leaf) {
		return nil
	}
	for _, addr := range k.required().addrs {
		if err := next.checkAddr(files, addr); err != nil {
			return err
		}
	}
	if err := checkRevoked(now.isRevoked, next.chains...); err != nil {
		return fmt.Errorf("%s: %w by %s; issue a new certificate", files.cert, err, files.revocations)
	}
	for _, allow := range k.required().allows {
		if matchesAny(allow, now.cert.Leaf) && !matchesAny(allow, next.cert.Leaf) {
			return fmt.Errorf("%s: no name in the new certificate is in TLS.Allow %q; issue it for such a name, or allow the new name on all nodes first", files.cert, allow)
		}
	}
	return nil
}

func (id identity) checkAddr(files keyFiles, addr string) error {
	if err := verifyAddr(id.cert.Leaf, addr); err != nil {
		return fmt.Errorf("%s: %w; issue it for that host, or advertise a host that it names", files.cert, err)
	}
	return nil
}

func (l *loadedKeys) isRevoked(c *x509.Certificate) bool {
	_, revoked := l.revoked[serialOf(c)]
	return revoked
}

// loadAuthorities replaces the authorities, unless the file is unusable.
func (l *loadedKeys) loadAuthorities(file string) error {
	trusted, err := readAuthorities(file)
	if err != nil {
		return err
	}
	l.trusted, l.authorities = trusted, x509.NewCertPool()
	for _, a := range trusted {
		l.authorities.AddCert(a)
	}
	return nil
}

// loadIdentity reads the certificate and its key, and verifies the certificate.
func (f keyFiles) loadIdentity(authorities *x509.CertPool) (none identity, _ error) {
	cert, err := f.loadKeyPair()
	if err != nil {
		return none, err
	}
	if err := validateUses(&cert); err != nil {
		return none, fmt.Errorf("%s: %w", f.cert, err)
	}
	intermediates := x509.NewCertPool()
	for _, der := range cert.Certificate[1:] {
		c, err := x509.ParseCertificate(der)
		if err != nil {
			return none, fmt.Errorf("load certificate %s: %w", f.cert, err)
		}
		intermediates.AddCert(c)
	}
	id := identity{cert: &cert}
	for _, use := range []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth} {
		opts := x509.VerifyOptions{Roots: authorities, Intermediates: intermediates, KeyUsages: []x509.ExtKeyUsage{use}}
		if id.chains, err = cert.Leaf.Verify(opts); err != nil {
			return none, fmt.Errorf("certificate %s does not hold against %s: %w", f.cert, f.authorities, err)
		}
	}
	return id, nil
}

func (f keyFiles) loadKeyPair() (tls.Certificate, error) {
	cert, err := readKeyPair(f.cert, f.key)
	if err != nil {
		return cert, fmt.Errorf("load certificate %s and key %s: %w", f.cert, f.key, err)
	}
	return cert, nil
}

// readKeyPair is tls.LoadX509KeyPair that refuses an incomplete chain file.
func readKeyPair(certFile, keyFile string) (tls.Certificate, error) {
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

func readAuthorities(file string) ([]*x509.Certificate, error) {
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
	for _, chain := range opaque.Load(&k.loaded).chains {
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
		Certificate: func() (*tls.Certificate, error) { return opaque.Load(&k.loaded).cert, nil },
		Authorities: func() (*x509.CertPool, error) { return opaque.Load(&k.loaded).authorities, nil },
		Revoked:     func(c *x509.Certificate) bool { return opaque.Load(&k.loaded).isRevoked(c) },
		Allow:       allow,
	}
}

// KeyWatch finds out whether the files of keys have changed. Make one with [Keys.Watch].
// Only one goroutine at a time may use it; it starts none.
type KeyWatch struct {
	keys  *Keys
	seen  digest      // of the last files that were all usable
	inUse *loadedKeys // at the last check
}

// Watch returns a watch for changes since the keys were last loaded.
func (k *Keys) Watch() *KeyWatch {
	l := opaque.Load(&k.loaded)
	return &KeyWatch{keys: k, seen: l.digest, inUse: l}
}

// Check loads the keys again if their files have changed since the last check, and reports whether
// it has. With an error, loaded says that the usable files have changed the keys; see [Keys.Reload].
// After an error, the next Check tries again.
func (w *KeyWatch) Check() (loaded bool, err error) {
	w.keys.loadMu.Lock()
	files := w.keys.files
	w.keys.loadMu.Unlock()
	now := files.digest()
	if now == w.seen {
		return false, nil
	}
	err = w.keys.Reload()
	before := w.inUse
	w.inUse = opaque.Load(&w.keys.loaded)
	if err == nil {
		w.seen = now
		return true, nil
	}
	if w.inUse.equal(before) {
		return false, err
	}
	w.seen = digest{} // restoring the previous files is a change too
	return true, err
}
