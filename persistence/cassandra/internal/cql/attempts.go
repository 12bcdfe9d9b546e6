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
	// firstShare is the part of the timeout that a first attempt gets. Each further attempt gets twice
	// the time. Under overload, attempts get more; see latency.
	firstShare = 8
	// maxAllowance limits the additional time of a large statement.
	maxAllowance = 20 * time.Second
)

// allowance returns the additional time for statements: a second for each thousand statements, and for each MiB.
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

// attempt executes a statement until it succeeds. doubt says that a failed attempt may have reached a replica.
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

// RetryDelay returns the pause after a failure, given the number of earlier failures. It is random, so that writers that contend drift apart.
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

// classify reports whether a statement that has failed may have reached a replica, and whether another attempt may succeed. Even an
// unavailable quorum leaves a conditional write in doubt, because the coordinator may notice it between two rounds.
func classify(err error) (sent, temporary bool) {
	if errors.Is(err, gocql.ErrNoConnections) || errors.Is(err, gocql.ErrNoStreams) {
		return false, true
	}
	if errors.Is(err, gocql.ErrSessionClosed) {
		return false, false
	}
	var refusal gocql.RequestError
	if errors.As(err, &refusal) {
		switch refusal.Code() {
		case gocql.ErrCodeSyntax, gocql.ErrCodeUnauthorized, gocql.ErrCodeConfig, gocql.ErrCodeAlreadyExists:
			return false, false
		case gocql.ErrCodeInvalid: // also the code of a commit that exceeds a limit of the server
			return true, false
		}
	}
	return true, true
}

// explain adds the cause to the driver's report that it has no connection.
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

// failure returns the error of a call; nil for nil.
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

// Harmless returns the error of a conditional write that does no harm if it is applied after all. The result isn't in doubt.
func Harmless(ctx context.Context, err error) error {
	if !errors.Is(err, persistence.ErrInDoubt) {
		return err
	}
	return failure(ctx, errors.New(err.Error()), false)
}
