package remote

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/troupe-go/troupe/remote/transport"
)

const rotateOver = time.Minute

// keyReloader watches the files of Config.Keys.
type keyReloader struct {
	watch  *transport.KeyWatch
	failed string // last logged error from reloading the keys, to avoid repeats
}

// pollKeys reloads the TLS keys if their files have changed, and schedules the next check. It is
// called by a timer, so it leaves the file I/O to a goroutine of the executor.
func (r *endpoint) pollKeys(k *keyReloader) {
	if r.closing.Load() {
		return
	}
	r.sys.Executor().Go(func() {
		r.checkKeys(k)
		r.after(r.cfg.KeysEvery, func() { r.pollKeys(k) })
	})
}

func (r *endpoint) checkKeys(k *keyReloader) {
	loaded, err := k.watch.Check()
	switch {
	case err == nil:
		k.failed = ""
	case k.failed != err.Error():
		k.failed = err.Error()
		r.log().Error().Err(err).Msg("some files of the certificate can't be used; their previous content stays in use")
	}
	if !loaded {
		return
	}
	keys := r.cfg.Keys
	r.log().Info().Time("expires", keys.Expires()).Msg("certificate and authorities loaded again")
	ended := r.RevalidateCertificates()
	r.RotateConnections(rotateOver)
	r.sys.Publish(KeysLoaded{Expires: keys.Expires(), Ended: ended})
}

// SetSecretsOf implements [Remote.SetSecretsOf].
func (r *endpoint) SetSecretsOf(class Class, secrets ...Secret) error {
	if class >= classCount {
		return fmt.Errorf("set secrets: there is no %v", class)
	}
	if err := checkSecrets(secrets); err != nil {
		return fmt.Errorf("set secrets: %w", err)
	}
	for {
		was := r.secrets.Load()
		if demanded := len(was[Member]) > 0; class == Member && (len(secrets) > 0) != demanded || class != Member && len(secrets) > 0 && !demanded {
			return errors.New("set secrets: a running node can't start or stop demanding one; restart it with another Config.Secrets")
		}
		next := *was
		next[class] = slices.Clone(secrets)
		if r.secrets.CompareAndSwap(was, &next) {
			return nil
		}
	}
}
