package cql

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	gocql "github.com/apache/cassandra-gocql-driver/v2"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
)

const (
	maxAttempts = 6
	// firstShare is the divisor of the session's timeout that gives the time limit of a statement's
	// first attempt. The limit doubles with each retry, and is extended under overload; see
	// [latency].
	firstShare = 8
	// maxAllowance caps the extra time that is added to the timeout of a large write.
	maxAllowance = 20 * time.Second
)

// allowance returns the extra time to add to the timeout of a large write: one second per thousand
// statements, plus one second per MiB of arguments.
func allowance(statements []Statement) time.Duration {
	bytes := 0
	for _, st := range statements {
		for _, arg := range st.Args {
			if b, ok := arg.([]byte); ok {
				bytes += len(b)
			}
		}
	}
	return min(time.Duration(len(statements)+bytes>>10)*time.Millisecond, maxAllowance)
}

// attempt executes st, and retries temporary failures up to maxAttempts or until the session's
// timeout plus extra has elapsed. doubt reports that a failed attempt may have reached a replica,
// even if a later attempt succeeded.
func (s *Session) attempt(ctx context.Context, st gocql.Statement, k kind, extra time.Duration) (result *gocql.Iter, doubt bool, err error) {
	if err := ctx.Err(); err != nil {
		return nil, false, err
	}
	began := time.Now()
	defer func() {
		s.counters.calls.Add(1)
		s.counters.microseconds.Add(time.Since(began).Microseconds())
		if err != nil && ctx.Err() == nil {
			s.counters.failures.Add(1)
		}
	}()
	deadline, limit := began.Add(s.timeout+extra), s.timeout/firstShare
	for attempts := 1; ; attempts++ {
		sentAt := time.Now()
		limited, stop := s.latency.limit(ctx, limit+extra, deadline.Sub(sentAt))
		result = st.IterContext(limited)
		stop()
		if err = errorOf(result); err == nil {
			s.latency.record(k, time.Since(sentAt)-extra) // a large statement is slow without any overload
			return result, doubt, nil
		}
		if errors.Is(err, context.Canceled) && ctx.Err() == nil {
			err = context.Cause(limited)
		}
		sent, temporary := classify(err)
		doubt = doubt || sent
		if !temporary || ctx.Err() != nil {
			return nil, doubt, err
		}
		s.coordinators.avoid(result.Host())
		delay := RetryDelay(attempts - 1)
		if attempts == maxAttempts || time.Until(deadline) <= delay || !sleep(ctx, delay) {
			return nil, doubt, describe(s.explain(err), result.Host())
		}
		limit *= 2
		s.counters.retries.Add(1)
	}
}

// RetryDelay returns the backoff after a failure, given the number of earlier failures. It is
// randomised so that competing writers don't retry in lockstep.
func RetryDelay(failures int) time.Duration {
	longest := actor.Backoff{Min: 20 * time.Millisecond, Max: time.Second}.Delay(failures, nil)
	return longest/4 + rand.N(longest*3/4)
}

// errorOf returns the error of a result, without discarding its rows.
func errorOf(result *gocql.Iter) error {
	if result.NumRows() > 0 {
		return nil
	}
	return result.Close()
}

func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}

// classify inspects the error of a statement. sent reports whether the statement may have reached a
// replica, and temporary whether a retry may succeed. Even an unavailable quorum counts as sent,
// because the server may notice it between two rounds of a conditional write.
func classify(err error) (sent, temporary bool) {
	if errors.Is(err, gocql.ErrNoConnections) || errors.Is(err, gocql.ErrNoStreams) {
		return false, true
	}
	if errors.Is(err, gocql.ErrSessionClosed) {
		return false, false
	}
	if refusal, ok := errors.AsType[gocql.RequestError](err); ok {
		switch refusal.Code() {
		case gocql.ErrCodeSyntax, gocql.ErrCodeUnauthorized, gocql.ErrCodeConfig, gocql.ErrCodeAlreadyExists:
			return false, false
		case gocql.ErrCodeInvalid: // also the code of a commit that exceeds a limit of the server
			return true, false
		}
	}
	return true, true
}

// explain adds the reason for the failed connections to gocql.ErrNoConnections. It returns other
// errors unchanged.
func (s *Session) explain(err error) error {
	if !errors.Is(err, gocql.ErrNoConnections) {
		return err
	}
	if cause := s.whyDisconnected(s.driver.GetHosts()...); cause != nil {
		return fmt.Errorf("%w (%w)", cause, err)
	}
	return err
}

func describe(err error, host *gocql.HostInfo) error {
	switch {
	case host == nil:
		return err
	case errors.Is(err, context.DeadlineExceeded):
		return fmt.Errorf("the server %s doesn't answer in time", host.ConnectAddressAndPort())
	}
	return fmt.Errorf("the server %s: %w", host.ConnectAddressAndPort(), err)
}

// failure converts a driver error to the corresponding error of package persistence or of ctx. If
// doubt is set, the result wraps persistence.ErrInDoubt. It returns nil if err is nil.
func failure(ctx context.Context, err error, doubt bool) error {
	switch {
	case err == nil:
		return nil
	case doubt:
		return fmt.Errorf("%w: %v", persistence.ErrInDoubt, err)
	case ctx.Err() != nil:
		return ctx.Err()
	case errors.Is(err, gocql.ErrSessionClosed):
		return persistence.ErrClosed
	case errors.Is(err, context.DeadlineExceeded):
		return fmt.Errorf("%w: Cassandra doesn't answer in time", persistence.ErrUnavailable)
	}
	return fmt.Errorf("%w: %w", persistence.ErrUnavailable, err)
}

// Harmless converts an error that wraps persistence.ErrInDoubt into an ordinary failure, and
// returns other errors unchanged. Use it for a conditional write that does no harm if it was
// applied after all.
func Harmless(ctx context.Context, err error) error {
	if !errors.Is(err, persistence.ErrInDoubt) {
		return err
	}
	return failure(ctx, errors.New(err.Error()), false)
}
