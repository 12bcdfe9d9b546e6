package transport

import (
	"cmp"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/troupe-go/troupe/internal/base/concurrent"
	"github.com/troupe-go/troupe/internal/ops/pemfile"
)

// Keys holds a certificate, its private key and the trusted authorities, which are read from PEM
// files for use with [TLS]. Create it with [LoadKeys]. It is safe for concurrent use.
type Keys struct {
	loadMu sync.Mutex
	files  keyFiles
	// needs holds the conditions for a reloaded certificate, and is created on first use. It is a
	// pointer so that Keys stays comparable.
	needs  *requirements
	loaded concurrent.Pointer[loadedKeys]
}

// requirements are the conditions that a new certificate must satisfy before a reload uses it.
type requirements struct {
	addrs  []string   // addresses for which the certificate must be valid
	allows [][]string // each list of allowed names that was passed to Keys.TLS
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
	authorities *x509.CertPool // pool of the trusted certificate authorities
	revoked     map[serial]struct{}
	digest      digest // hash of the key files, computed before they were loaded
}

// identity is the node's own certificate.
type identity struct {
	cert   *tls.Certificate
	chains [][]*x509.Certificate // verified chains from the certificate to a trusted authority
}

// equal reports whether l and o have the same certificate, authorities and revocations.
func (l *loadedKeys) equal(o *loadedKeys) bool {
	return l.cert.Leaf.Equal(o.cert.Leaf) && l.authorities.Equal(o.authorities) && maps.Equal(l.revoked, o.revoked)
}

type digest [sha256.Size]byte

// digest returns a hash of the contents of all key files. A file that can't be read counts as
// empty.
func (f keyFiles) digest() digest {
	h := sha256.New()
	for _, name := range []string{f.cert, f.key, f.authorities, f.revocations} {
		b, _ := pemfile.Read(name)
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

// Reload reads the files again. New handshakes use the new keys, and existing connections stay
// open.
//
// The certificate, the authorities and the revocation lists are loaded independently, so removing
// an authority or revoking a certificate takes effect even if another file is unusable. The error
// names each unusable part, and the previous version of that part stays in use.
//
// A part is unusable if its file is incomplete. A new certificate is also unusable if it doesn't
// match the private key, has expired, is revoked, was issued by an untrusted authority, isn't valid
// for the address passed to [Keys.RequireAddr], or no longer matches the names passed to
// [Keys.TLS]. To change the authority, keep both the old and the new one in the file during the
// transition.
func (k *Keys) Reload() error {
	k.loadMu.Lock()
	defer k.loadMu.Unlock()
	return k.load(k.files)
}

// RequireAddr fails unless the certificate is valid for the host of addr, a "host:port". Until
// release is called, [Keys.Reload] also refuses new certificates that aren't valid for that host.
// release is never nil. remote.Start calls RequireAddr on Config.Keys with the advertised address.
func (k *Keys) RequireAddr(addr string) (release func(), err error) {
	k.loadMu.Lock()
	defer k.loadMu.Unlock()
	l := concurrent.Load(&k.loaded)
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

// SetRevocationList loads certificate revocation lists from file, now and at every reload. A peer
// is refused if any certificate in its chain is listed. To close existing connections with such
// certificates, call remote.Remote.RevalidateCertificates.
//
// The file is in DER or PEM format, and a PEM file may hold several lists. Each list must be signed
// by a trusted authority, or by an intermediate of this node's certificate. A list's next-update
// date is ignored.
func (k *Keys) SetRevocationList(file string) error {
	k.loadMu.Lock()
	defer k.loadMu.Unlock()
	files := k.files
	files.revocations = file
	return k.load(files)
}

// load reads the certificate, the authorities and the revocation lists from files, and applies each
// part that is valid. The first load fails unless all parts are valid. The caller holds loadMu.
func (k *Keys) load(files keyFiles) error {
	before := concurrent.Load(&k.loaded)
	next := *cmp.Or(before, &loadedKeys{})
	// Hash before loading, so that a file that changes in between is reloaded by the next check.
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
	concurrent.Store(&k.loaded, next.withRevocations(revoked, listErr))
	return errors.Join(ownErr, trustErr, listErr)
}

// withRevocations returns a copy of l with the revocations that loadRevocations has returned. If
// err isn't nil, the previous revocations are kept too, so that a damaged file can't make a revoked
// certificate valid again.
func (l loadedKeys) withRevocations(revoked map[serial]struct{}, err error) *loadedKeys {
	if err != nil {
		maps.Copy(revoked, l.revoked)
	}
	l.revoked = revoked
	return &l
}

// checkSuccessor returns an error if peers would refuse next, the newly loaded certificate of this
// node. An unchanged certificate passes even if it has been revoked, because there is no better one
// to fall back on.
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
			return none, fmt.Errorf("certificate %s can't be verified against %s: %w", f.cert, f.authorities, err)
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

// readKeyPair is like tls.LoadX509KeyPair, but fails if a PEM block in certFile is damaged or
// truncated.
func readKeyPair(certFile, keyFile string) (tls.Certificate, error) {
	cert, err := pemfile.Read(certFile)
	if err != nil {
		return tls.Certificate{}, err
	}
	key, err := pemfile.Read(keyFile)
	if err != nil {
		return tls.Certificate{}, err
	}
	if _, err := pemfile.Blocks(cert); err != nil {
		return tls.Certificate{}, err
	}
	return tls.X509KeyPair(cert, key)
}

func readAuthorities(file string) ([]*x509.Certificate, error) {
	b, err := pemfile.Read(file)
	if err != nil {
		return nil, fmt.Errorf("load authorities: %w", err)
	}
	blocks, err := pemfile.Blocks(b)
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

// Expires returns the time from which peers refuse this node's certificate: the earliest expiry
// time in its chain, including the authority. If there are several valid chains, it uses the one
// that lasts longest.
func (k *Keys) Expires() (end time.Time) {
	for _, chain := range concurrent.Load(&k.loaded).chains {
		first := slices.MinFunc(chain, func(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) })
		if first.NotAfter.After(end) {
			end = first.NotAfter
		}
	}
	return end
}

// TLS returns the settings that make [TCP] use these keys. allow lists the permitted names in
// peers' certificates, and becomes TLS.Allow.
func (k *Keys) TLS(allow ...string) *TLS {
	k.loadMu.Lock()
	defer k.loadMu.Unlock()
	if len(allow) > 0 && !slices.ContainsFunc(k.required().allows, func(known []string) bool { return slices.Equal(known, allow) }) {
		k.required().allows = append(k.required().allows, slices.Clone(allow))
	}
	return &TLS{
		Certificate: func() (*tls.Certificate, error) { return concurrent.Load(&k.loaded).cert, nil },
		Authorities: func() (*x509.CertPool, error) { return concurrent.Load(&k.loaded).authorities, nil },
		Revoked:     func(c *x509.Certificate) bool { return concurrent.Load(&k.loaded).isRevoked(c) },
		Allow:       allow,
	}
}

// KeyWatch reloads [Keys] when their files have changed. Create one with [Keys.Watch], and call
// Check periodically; it doesn't start a goroutine. It is not safe for concurrent use.
type KeyWatch struct {
	keys  *Keys
	seen  digest      // hash of the key files at the last fully successful load
	inUse *loadedKeys // keys that were in use after the last check
}

// Watch returns a [KeyWatch], whose Check method reloads k if the key files have changed since they
// were last loaded. Nothing runs in the background, so call Check periodically.
func (k *Keys) Watch() *KeyWatch {
	l := concurrent.Load(&k.loaded)
	return &KeyWatch{keys: k, seen: l.digest, inUse: l}
}

// Check reloads the keys if their files have changed since the last check, and reports whether it
// did. If some files are unusable, it returns an error, and loaded reports whether the other files
// have changed the keys; see [Keys.Reload]. After an error, the next Check tries again.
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
	w.inUse = concurrent.Load(&w.keys.loaded)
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
