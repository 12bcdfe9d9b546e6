package etcdtoken

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/troupe-go/troupe/internal/ops/setting"
)

const (
	refusalPause = time.Second
	discardEvery = 10 * time.Second
	discardBurst = 3
)

// SignIn is a function that sends a password to etcd, and returns the token. Its error must contain
// etcd's error message, which [Keeper] inspects.
type SignIn func(ctx context.Context, password string) (token string, err error)

// Token is the result of one sign-in.
type Token struct {
	// Text is the token to send with each request. It is empty if no user is configured, or if etcd
	// has authentication disabled.
	Text string
}

// refusal records a sign-in that etcd refused because the password was wrong.
type refusal struct {
	password string
	at       time.Time
	err      error
}

// Keeper caches the current token of one etcd user. It is safe for concurrent use.
type Keeper struct {
	user, passwordFile string
	signingIn          chan struct{} // lock for signing in; a channel, so waits can be cancelled

	mu      sync.Mutex
	current *Token   // cached token; nil if the next request has to sign in
	refused *refusal // latest refused sign-in; nil after a successful one
	// discardsUntil limits the rate at which timeouts discard tokens. Each discarded token advances
	// it by discardEvery, and it may be at most discardBurst such intervals in the future.
	discardsUntil time.Time
}

// New returns a Keeper that signs in as user, with the password in passwordFile. If user is empty,
// it never signs in.
func New(user, passwordFile string) *Keeper {
	return &Keeper{user: user, passwordFile: passwordFile, signingIn: make(chan struct{}, 1)}
}

func (k *Keeper) state() (*Token, *refusal) {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.current, k.refused
}

// Token returns the current token, and signs in if there is none.
func (k *Keeper) Token(ctx context.Context, signIn SignIn) (*Token, error) {
	if k.user == "" {
		return &Token{}, nil
	}
	token, earlier := k.state()
	if token != nil {
		return token, nil
	}
	select {
	case k.signingIn <- struct{}{}:
		defer func() { <-k.signingIn }()
	case <-ctx.Done():
		return nil, fmt.Errorf("sign in as %s: %w", k.user, context.Cause(ctx))
	}
	// Another caller may have signed in, or been refused, while this one waited for the lock.
	token, latest := k.state()
	if token != nil {
		return token, nil
	}
	token, err := k.renew(ctx, signIn, latest, latest != earlier)
	if err != nil {
		return nil, fmt.Errorf("sign in as %s: %w", k.user, err)
	}
	return token, nil
}

// renew reads the password file and signs in to etcd. latest is the last sign-in that etcd refused,
// or nil. meanwhile is true if that refusal happened while the caller waited for the lock.
//
// If the file still holds the refused password, renew doesn't try it again at once. If meanwhile is
// true, it returns the error of latest. Otherwise it waits until refusalPause has passed since the
// refusal, and then signs in.
func (k *Keeper) renew(ctx context.Context, signIn SignIn, latest *refusal, meanwhile bool) (*Token, error) {
	password, err := setting.ReadToken(k.passwordFile)
	if err != nil {
		return nil, err
	}
	if latest != nil && latest.password == password {
		if meanwhile {
			return nil, latest.err
		}
		select {
		case <-time.After(time.Until(latest.at.Add(refusalPause))):
		case <-ctx.Done():
			return nil, latest.err
		}
	}
	text, err := signIn(ctx, password)
	k.mu.Lock()
	defer k.mu.Unlock()
	if err == nil || errorContains(err, "authentication is not enabled") {
		k.current, k.refused = &Token{text}, nil
		return k.current, nil
	}
	if errorContains(err, "authentication failed") {
		k.refused = &refusal{password, time.Now(), err}
	}
	return nil, err
}

// Refused reports whether err means that etcd rejected token. If so, it discards the token, so that
// [Keeper.Token] doesn't return it again.
func (k *Keeper) Refused(token *Token, err error) bool {
	if !IsRefusal(err) {
		return false
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	// Keep a newer token that a concurrent request has already obtained.
	if k.current == token {
		k.current = nil
	}
	return true
}

// IsRefusal reports whether err means that etcd rejected a request because of its token, and
// therefore didn't execute it.
func IsRefusal(err error) bool {
	// Early releases of etcd 3.4 use the last message for a token that predates a change of a user
	// or role.
	return errorContains(err, "invalid auth token", "user name is empty", "revision of auth store is old", "revision in header is old")
}

// Unanswered records that a request with token has timed out, and may discard the token. A token of
// etcd's type "simple" contains an index in etcd's log. After a restore or rebuild, etcd doesn't
// reject a token whose index it hasn't reached, but blocks until it reaches that index. Discards
// are rate-limited, because a timeout usually just means that etcd is slow, and sign-ins make it
// slower.
func (k *Keeper) Unanswered(token *Token) {
	k.mu.Lock()
	defer k.mu.Unlock()
	now, isJWT := time.Now(), strings.Count(token.Text, ".") == 2
	if k.current != token || token.Text == "" || isJWT || k.discardsUntil.Sub(now) > (discardBurst-1)*discardEvery {
		return
	}
	k.current, k.discardsUntil = nil, now.Add(max(k.discardsUntil.Sub(now), 0)+discardEvery)
}

func errorContains(err error, texts ...string) bool {
	return err != nil && slices.ContainsFunc(texts, func(text string) bool { return strings.Contains(err.Error(), text) })
}
