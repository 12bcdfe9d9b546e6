package etcdv3

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/ops/etcdtoken"
)

var retryBackoff = actor.Backoff{Min: 40 * time.Millisecond, Max: 400 * time.Millisecond}

// maxRenewals limits how often one operation authenticates again after etcd has refused its token.
// This can happen repeatedly, because each change of an etcd user or role invalidates all JSON web
// tokens.
const maxRenewals = 3

// errNoAnswer is the error of an attempt that has timed out.
var errNoAnswer = errors.New("no answer in time")

// operation is a request that is idempotent or conditional, so that it can be retried.
type operation func(context.Context, clientv3.KV) error

// retry runs op until it succeeds, fails permanently, or Config.Timeout has passed. Attempts are
// initially limited to a quarter of the available time, because etcd's client would otherwise spend
// all of it waiting for one frozen member.
func (s *Store) retry(ctx context.Context, op operation) error {
	ctx, cancel := context.WithTimeout(ctx, s.cfg.Timeout)
	defer cancel()
	deadline, _ := ctx.Deadline()
	attemptTimeout, renewals := time.Until(deadline)/4, 0
	for n := 0; ; n++ {
		err := s.attempt(ctx, attemptTimeout, op)
		switch {
		case err == nil:
			return nil
		case errors.Is(err, rpctypes.ErrNoSpace):
			return errors.New("etcd is full (alarm NOSPACE) and refuses all writes: run etcdctl compact, etcdctl defrag and " +
				"etcdctl alarm disarm, and start etcd with --auto-compaction-retention=1h")
		case errors.Is(err, errNoAnswer):
			// Allow the full time from now on, in case all members of etcd are slow.
			attemptTimeout = s.cfg.Timeout
		case etcdtoken.IsRefusal(err) && renewals < maxRenewals:
			renewals++
			continue
		case !temporary(err):
			return err
		}
		select {
		case <-time.After(retryBackoff.Delay(n, rand.New(rand.NewPCG(rand.Uint64(), 0)))):
		case <-ctx.Done():
			return fmt.Errorf("%s: %w (%w)", strings.Join(s.cfg.Endpoints, ", "), err, context.Cause(ctx))
		}
	}
}

// attempt runs op once, for at most attemptTimeout.
func (s *Store) attempt(ctx context.Context, attemptTimeout time.Duration, op operation) error {
	var last lastFailure
	ctx, cancel := context.WithTimeout(last.in(clientv3.WithRequireLeader(ctx)), attemptTimeout)
	defer cancel()
	c, fresh, err := s.connector.acquire()
	if err != nil {
		return err
	}
	err = s.withAuth(ctx, c.client, op)
	// Reconnect after a timeout, to avoid a frozen member.
	s.connector.release(c, isUnanswered(ctx, err) && !fresh)
	if timedOut(err) || err != nil && ctx.Err() != nil && !errors.Is(err, rpctypes.ErrAuthFailed) {
		return last.explain(errNoAnswer)
	}
	return err
}

// withAuth runs op with the authentication token of Config.User, and authenticates first if
// necessary.
func (s *Store) withAuth(ctx context.Context, client *clientv3.Client, op operation) error {
	token, err := s.tokens.Token(ctx, func(ctx context.Context, password string) (string, error) {
		answer, err := client.Authenticate(ctx, s.cfg.User, password)
		if err != nil {
			return "", err
		}
		return answer.Token, nil
	})
	if err != nil {
		return err
	}
	if token.Text != "" {
		ctx = metadata.AppendToOutgoingContext(ctx, rpctypes.TokenFieldNameGRPC, token.Text)
	}
	err = op(ctx, client)
	if !s.tokens.Refused(token, err) && isUnanswered(ctx, err) {
		s.tokens.Unanswered(token)
	}
	return err
}

// isUnanswered reports whether err means that etcd didn't answer in time. It returns false if the
// caller cancelled ctx, because that is no evidence of a problem in etcd.
func isUnanswered(ctx context.Context, err error) bool {
	return timedOut(err) && !errors.Is(context.Cause(ctx), context.Canceled)
}

func timedOut(err error) bool {
	return errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled) || code(err) == codes.DeadlineExceeded
}

// temporary reports whether another attempt, perhaps at another member, may succeed.
func temporary(err error) bool {
	return code(err) == codes.Unavailable || errors.Is(err, rpctypes.ErrTooManyRequests) ||
		// Match the text, because the status code depends on etcd's version.
		strings.Contains(err.Error(), "not supported for learner")
}

func code(err error) codes.Code {
	if known, ok := errors.AsType[rpctypes.EtcdError](err); ok {
		return known.Code()
	}
	return status.Code(err)
}
