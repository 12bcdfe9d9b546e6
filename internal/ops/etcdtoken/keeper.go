package etcdtoken

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"time"
)

const (
	refusalPause = time.Second
	doubtEvery   = 10 * time.Second
	doubtBurst   = 3
)

// SignIn sends a password to etcd, and returns the token. Its error contains etcd's message.
type SignIn func(ctx context.Context, password string) (token string, err error)

// Token is the result of one sign-in.
type Token struct {
	// Text is what a request sends. It is empty if there is no user, or etcd has no authentication.
	Text string
}

// refusal is a sign-in with a wrong password.
type refusal struct {
	password string
	at       time.Time
	err      error
}

// Keeper has the current token of a user. It is safe for concurrent use.
type Keeper struct {
	user, passwordFile string
	signingIn          chan struct{} // a lock whose wait can be cancelled

	mu          sync.Mutex
	current     *Token    // nil: the next request signs in
	refused     *refusal  // the latest
	doubtsUntil time.Time // moves by doubtEvery for each token that was replaced on suspicion
}

// New returns a keeper. Without a user, it never signs in.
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

// renew signs in, unless etcd has refused the same password while the caller was waiting.
func (k *Keeper) renew(ctx context.Context, signIn SignIn, latest *refusal, meanwhile bool) (*Token, error) {
	content, err := os.ReadFile(k.passwordFile)
	if err != nil {
		return nil, err
	}
	password := strings.TrimSpace(string(content))
	if password == "" {
		return nil, fmt.Errorf("%s is empty", k.passwordFile)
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
	if err == nil || says(err, "authentication is not enabled") {
		k.current, k.refused = &Token{text}, nil
		return k.current, nil
	}
	if says(err, "authentication failed") {
		k.refused = &refusal{password, time.Now(), err}
	}
	return nil, err
}

// Refused reports whether err says that a request needs another token. If so, the next call of [Keeper.Token] doesn't return
// that token again.
func (k *Keeper) Refused(token *Token, err error) bool {
	if !IsRefusal(err) {
		return false
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.current == token {
		k.current = nil
	}
	return true
}

// IsRefusal reports whether etcd has refused a request for its token, and so hasn't carried the request out.
func IsRefusal(err error) bool {
	// Early releases of 3.4 have the last text for a token that is older than a change of a user or role.
	return says(err, "invalid auth token", "user name is empty", "revision of auth store is old", "revision in header is old")
}

// Unanswered notes that a request has timed out. A simple token names a position in etcd's log. A restored or rebuilt etcd
// doesn't refuse a token from its future, but waits for that position. Usually etcd is just slow, and sign-ins make it slower.
func (k *Keeper) Unanswered(token *Token) {
	k.mu.Lock()
	defer k.mu.Unlock()
	now, isJWT := time.Now(), strings.Count(token.Text, ".") == 2
	if k.current != token || token.Text == "" || isJWT || k.doubtsUntil.Sub(now) > (doubtBurst-1)*doubtEvery {
		return
	}
	k.current, k.doubtsUntil = nil, now.Add(max(k.doubtsUntil.Sub(now), 0)+doubtEvery)
}

func says(err error, texts ...string) bool {
	return err != nil && slices.ContainsFunc(texts, func(text string) bool { return strings.Contains(err.Error(), text) })
}
