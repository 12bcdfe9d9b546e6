package main

import (
	"context"
	"errors"
	"log/slog"
	"net/http"

	"connectrpc.com/connect/v2"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/stream"
)

// statuses is the interceptor that turns the errors of asks and streams into status codes.
func statuses(log *slog.Logger) connect.ServerInterceptor {
	return func(next connect.ServerFunc) connect.ServerFunc {
		return func(ctx context.Context, spec connect.Spec, call connect.ServerStream) error {
			err := next(ctx, spec, call)
			if cause := context.Cause(ctx); err != nil && errors.Is(cause, actor.ErrStopped) {
				err = cause // the stopping node closed the stream; connect-go would report it as cancelled
			}
			if _, isStatus := errors.AsType[*connect.Error](err); err == nil || isStatus {
				return err
			}
			code, text := statusOf(err, spec.IdempotencyLevel != connect.IdempotencyUnknown)
			if code == connect.CodeInternal {
				log.ErrorContext(ctx, "a call has failed", "procedure", spec.Procedure, "error", err)
			}
			return connect.NewError(code, text).WithCause(err)
		}
	}
}

// statusOf returns the gRPC status code and message for err. Clients and proxies retry UNAVAILABLE,
// so statusOf uses that code only if the method is idempotent or the request certainly had no
// effect. The messages reveal no details of the cluster.
func statusOf(err error, idempotent bool) (connect.Code, string) {
	kind := troupe.Statuses{}.Of(err)
	switch {
	case errors.Is(err, ErrRange):
		return connect.CodeFailedPrecondition, ErrRange.Error()
	case errors.Is(err, sharding.ErrInvalidID):
		return connect.CodeInvalidArgument, "the name is empty, too long or otherwise invalid"
	case errors.Is(err, persistence.ErrRepeated):
		return connect.CodeAlreadyExists, "an earlier attempt of the call has had its effect"
	case errors.Is(err, context.DeadlineExceeded):
		return connect.CodeDeadlineExceeded, "no answer came in time; the call may have had its effect"
	case errors.Is(err, context.Canceled):
		return connect.CodeCanceled, "the call was cancelled, and may have had its effect"
	case kind == http.StatusRequestEntityTooLarge:
		return connect.CodeResourceExhausted, "the request is too large"
	case kind != http.StatusServiceUnavailable && !errors.Is(err, stream.ErrInterrupted):
		return connect.CodeInternal, "internal error"
	case idempotent || troupe.NotDone(err):
		return connect.CodeUnavailable, "the service is unavailable at the moment; repeat the call"
	}
	return connect.CodeUnknown, "the service has failed; the call may have had its effect"
}
