package platform

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/troupe-go/troupe/internal/ops/etcdtoken"
)

// skipAfter is how long the client waits for one etcd member before it tries the next. It doesn't
// apply to the last member.
const skipAfter = time.Second

// etcdCall is a request that is idempotent or conditional, so that it can be retried.
type etcdCall struct {
	path         string
	body, answer any
	// waitForSlow makes the client wait for a slow member instead of trying the next one.
	// Conditional writes need this, because the slow attempt could still succeed, and make the next
	// attempt's comparison fail.
	waitForSlow bool
	uncertain   bool // set once a failed attempt may have taken effect
}

// do sends call, and retries until an etcd member has executed it or rejected it permanently, or
// the time limit of ctx is reached.
func (e *Etcd) do(ctx context.Context, call *etcdCall) error {
	return retry(ctx, func() error { return e.signedIn(ctx, call) })
}

// signedIn sends call to etcd with the user's authentication token, signing in first if no token is
// cached. If etcd rejects the token, signedIn obtains a new one and resends call, up to maxRenewals
// times.
func (e *Etcd) signedIn(ctx context.Context, call *etcdCall) error {
	for renewals := 0; ; renewals++ {
		token, err := e.tokens.Token(ctx, e.signIn)
		if err != nil {
			return err
		}
		limited, cancel := ctx, func() {}
		if token.Text != "" && !call.waitForSlow { // leaves time for an attempt with another token
			limited, cancel = context.WithTimeoutCause(ctx, timeLeft(ctx)/2, errors.New("no answer in time"))
		}
		err = e.anyMember(limited, call, token.Text)
		cancel()
		// A cancellation doesn't indicate a problem with etcd.
		gaveUp := errors.Is(context.Cause(ctx), context.Canceled)
		if errors.Is(err, errUnanswered) && call.uncertain && !gaveUp {
			e.tokens.Unanswered(token)
		}
		if !e.tokens.Refused(token, err) || e.user == "" || renewals == maxRenewals {
			return err
		}
	}
}

// maxRenewals is how often one request may sign in again after its token was rejected. Once may not
// be enough, because each change of an etcd user or role invalidates all JSON web tokens.
const maxRenewals = 3

func (e *Etcd) signIn(ctx context.Context, password string) (string, error) {
	var answer struct {
		Token string `json:"token"`
	}
	body := map[string]string{"name": e.user, "password": password}
	err := e.anyMember(ctx, &etcdCall{path: "/v3/auth/authenticate", body: body, answer: &answer}, "")
	return answer.Token, err
}

// anyMember tries the etcd members in turn, until call succeeds or fails with an error that every
// member would return.
func (e *Etcd) anyMember(ctx context.Context, call *etcdCall, token string) error {
	r := Request{Method: http.MethodPost, Path: call.path, Body: call.body}
	if token != "" {
		r.Header = map[string]string{"Authorization": token}
	}
	members := uint32(len(e.members))
	errs, first := make([]error, members), e.first.Load()
	for i := range members {
		limited, cancel := ctx, func() {}
		if i < members-1 && !call.waitForSlow {
			limited, cancel = context.WithTimeoutCause(ctx, skipAfter, fmt.Errorf("no answer within %v", skipAfter))
		}
		at := (first + i) % members
		_, err := e.members[at].Do(limited, r, call.answer)
		cancel()
		call.uncertain = call.uncertain || mayHaveHappened(err)
		if err = withAdvice(err); !isMemberSpecific(err) {
			return err
		}
		e.first.CompareAndSwap(at, (at+1)%members)
		errs[at] = err
		if ctx.Err() != nil {
			break
		}
	}
	return errors.Join(errs...)
}

// isMemberSpecific reports whether err may be specific to one etcd member, so that it is worth
// trying another. For example, a member that is cut off from the others answers 503. A learner
// answers 503 in etcd 3.4, and 400 in later versions.
func isMemberSpecific(err error) bool {
	_, refused := errors.AsType[*Refusal](err)
	return err != nil && !errors.Is(err, errNoSpace) && !etcdtoken.IsRefusal(err) &&
		(!refused || errors.Is(err, errTemporary) || refusalContains(err, forLearner) || Refused(err, http.StatusNotFound))
}

const forLearner = "not supported for learner"

var errNoSpace = errors.New("etcd is full (alarm NOSPACE) and refuses all writes: run etcdctl compact, etcdctl defrag and " +
	"etcdctl alarm disarm, and start etcd with --auto-compaction-retention=1h")

// withAdvice adds instructions to the etcd errors that an operator has to fix. It returns other
// errors unchanged.
func withAdvice(err error) error {
	switch {
	case refusalContains(err, "database space exceeded"):
		return errNoSpace // doesn't wrap err, whose status 429 would be retried
	case refusalContains(err, "CommonName of client"):
		return fmt.Errorf("%w: with users enabled, the JSON gateway of etcd takes no client certificate that has a common name; "+
			"use a certificate without one and a password, or module cluster/lease/etcdv3 for leases", err)
	case Refused(err, http.StatusNotFound) && !refusalContains(err, "etcdserver"):
		return fmt.Errorf("%w: name the client URL of etcd, and start etcd with --enable-grpc-gateway", err)
	}
	return err
}

// refusalContains reports whether err wraps a [*Refusal] whose message contains text.
func refusalContains(err error, text string) bool {
	refusal, ok := errors.AsType[*Refusal](err)
	return ok && strings.Contains(refusal.Message, text)
}
