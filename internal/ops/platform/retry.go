package platform

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"strconv"
	"time"

	"github.com/troupe-go/troupe/internal/base/doubling"
	"github.com/troupe-go/troupe/internal/base/ending"
)

const (
	retryFor   = 5 * time.Second // total time for retries if the context has no time limit
	minBackoff = 50 * time.Millisecond
	maxBackoff = 500 * time.Millisecond
	minAttempt = 100 * time.Millisecond // minimum remaining time for which a retry is started
)

// Kinds of failures, for errors.Is.
var (
	// ErrUncertain reports that a write was retried, and that an earlier attempt may have taken
	// effect. If the last attempt failed with a conflict, the cause may therefore be the caller's
	// own write.
	ErrUncertain = errors.New("an earlier attempt may have succeeded")

	errTemporary  = errors.New("temporary failure")
	errUnanswered = errors.New("no answer")
)

// unanswered is the error of a request that received no complete response.
type unanswered struct {
	cause     error
	permanent bool // set for a TLS failure, which a retry wouldn't fix
	unsent    bool // set if connecting failed, so the request had no effect
}

func noAnswer(ctx context.Context, err error) *unanswered {
	_, untrusted := errors.AsType[*tls.CertificateVerificationError](err)
	op, isOp := errors.AsType[*net.OpError](err)
	return &unanswered{
		cause:     reason(ctx, err),
		permanent: untrusted || errors.Is(err, http.ErrSchemeMismatch) || isOp && op.Op == "remote error",
		unsent:    isOp && op.Op == "dial",
	}
}

func (u *unanswered) Error() string { return u.cause.Error() }
func (u *unanswered) Unwrap() error { return u.cause }

func (u *unanswered) Is(kind error) bool {
	return kind == errUnanswered || kind == errTemporary && !u.permanent
}

// Is makes the refusal match errTemporary if its status is 429, or a 5xx other than 501.
func (r *Refusal) Is(kind error) bool {
	return kind == errTemporary && (r.Status == http.StatusTooManyRequests ||
		r.Status >= http.StatusInternalServerError && r.Status != http.StatusNotImplemented)
}

// mayHaveHappened reports whether a request that has failed with err may have taken effect.
func mayHaveHappened(err error) bool {
	if refusal, ok := errors.AsType[*Refusal](err); ok {
		return refusal.Status >= http.StatusInternalServerError
	}
	failed, ok := errors.AsType[*unanswered](err)
	return ok && !failed.unsent
}

// parseRetryAfter reads the header Retry-After, which holds seconds or a date. It returns 0 for
// anything else.
func parseRetryAfter(header http.Header) time.Duration {
	text := header.Get("Retry-After")
	if seconds, err := strconv.ParseUint(text, 10, 31); err == nil || errors.Is(err, strconv.ErrRange) {
		return time.Duration(seconds) * time.Second
	}
	date, err := http.ParseTime(text)
	if err != nil {
		return 0
	}
	now, err := http.ParseTime(header.Get("Date")) // the server's clock may differ from the local one
	if err != nil {
		now = time.Now()
	}
	return max(date.Sub(now), 0)
}

// RetryAfter returns the delay that the service requested in the Retry-After header of the response
// behind err, capped at 30 seconds. It returns 0 if there was no such header.
func RetryAfter(err error) time.Duration {
	if refusal, ok := errors.AsType[*Refusal](err); ok {
		return min(refusal.RetryAfter, requestLimit)
	}
	return 0
}

// timeLeft returns the total time available for the attempts of a request: the time limit of ctx,
// capped at requestLimit, or retryFor if ctx has no limit.
func timeLeft(ctx context.Context) time.Duration {
	if left, ok := ending.TimeLeft(ctx, time.Now()); ok {
		return min(left, requestLimit)
	}
	return retryFor
}

// retry calls attempt until it succeeds or fails permanently. Between calls it waits with
// exponential backoff, plus any delay that Retry-After requests. If the next attempt wouldn't fit
// into the time limit of ctx, retry returns the last error at once.
func retry(ctx context.Context, attempt func() error) error {
	end := time.Now().Add(timeLeft(ctx))
	var previous error
	for failures := 0; ; failures++ {
		err := attempt()
		switch {
		case err != nil && ctx.Err() != nil && previous != nil:
			return fmt.Errorf("%w, after: %w", context.Cause(ctx), previous)
		case ctx.Err() != nil || !errors.Is(err, errTemporary):
			return err
		}
		backoff := doubling.Pause(minBackoff, maxBackoff, failures)
		wait := RetryAfter(err) + backoff/2 + rand.N(backoff/2)
		if wait+minAttempt > time.Until(end) {
			return err
		}
		previous = err
		select {
		case <-time.After(wait):
		case <-ctx.Done():
			return fmt.Errorf("%w, after: %w", context.Cause(ctx), previous)
		}
	}
}
