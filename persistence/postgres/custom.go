package postgres

import (
	"context"
	"fmt"
	"reflect"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/multitracer"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/troupe-go/troupe/persistence"
)

// checkCustom validates a user-supplied pool configuration. It rejects configurations that would
// make pgx panic on a background goroutine.
func checkCustom(c *pgxpool.Config) error {
	switch {
	case c == nil || c.ConnConfig == nil || !parsed(c) || !parsed(c.ConnConfig) || !parsed(&c.ConnConfig.Config):
		return fmt.Errorf("%w: the pgx configuration doesn't come from pgxpool.ParseConfig; parse a URL, and change the result", persistence.ErrInvalid)
	case c.HealthCheckPeriod <= 0:
		return fmt.Errorf("%w: HealthCheckPeriod of the pgx configuration is %v; choose a positive time", persistence.ErrInvalid, c.HealthCheckPeriod)
	}
	return nil
}

// parsed reports whether config was created by one of pgx's ParseConfig functions. It reads an
// unexported field by reflection, and returns true if pgx has no such field.
func parsed(config any) bool {
	mark := reflect.ValueOf(config).Elem().FieldByName("createdByParseConfig")
	return mark.Kind() != reflect.Bool || mark.Bool()
}

// prepareAsConfigured calls the user's PrepareConn or BeforeAcquire hook in c, if there is one, and
// reports whether conn may be used.
func prepareAsConfigured(ctx context.Context, c *pgxpool.Config, conn *pgx.Conn) (bool, error) {
	beforeAcquire := c.BeforeAcquire //lint:ignore SA1019 programs still set it, and the pool ignores it beside the store's PrepareConn
	switch {
	case ctx.Value(housekeeping{}) != nil: // pool housekeeping doesn't count as a use
		return true, nil
	case c.PrepareConn != nil:
		return c.PrepareConn(ctx, conn)
	case beforeAcquire != nil:
		return beforeAcquire(ctx, conn), nil
	}
	return true, nil
}

// hasReuseHooks reports whether c has hooks that run between two uses of a connection.
func hasReuseHooks(c *pgxpool.Config) bool {
	beforeAcquire := c.BeforeAcquire //lint:ignore SA1019 programs still set it
	return c.AfterRelease != nil || c.PrepareConn != nil || beforeAcquire != nil
}

// traceQuery reports the start of sql to the connection's tracer, and returns a function that
// reports its completion. It is needed for statements sent with package pgconn, which pgx doesn't
// trace. The arguments are omitted, because they are already in the wire format.
func traceQuery(ctx context.Context, conn *pgx.Conn, sql string) (traced context.Context, end func(commandTag, error)) {
	tracer := sessionOf(conn).tracer
	if tracer == nil {
		return ctx, func(commandTag, error) {}
	}
	started := tracer.TraceQueryStart(ctx, conn, pgx.TraceQueryStartData{SQL: sql})
	return started, func(tag commandTag, err error) {
		tracer.TraceQueryEnd(started, conn, pgx.TraceQueryEndData{CommandTag: tag, Err: err})
	}
}

// withBatches wraps a tracer that doesn't implement pgx.BatchTracer, so that it sees each batch as
// one query. Otherwise pgx would call its TraceQueryEnd for the queries of a batch without calling
// TraceQueryStart.
func withBatches(tracer pgx.QueryTracer) pgx.QueryTracer {
	if _, knows := tracer.(pgx.BatchTracer); knows || tracer == nil {
		return tracer
	}
	all := multitracer.New(tracer)
	all.BatchTracers = []pgx.BatchTracer{batchAsQuery{tracer}}
	return all
}

type batchAsQuery struct{ tracer pgx.QueryTracer }

func (b batchAsQuery) TraceBatchStart(ctx context.Context, conn *pgx.Conn, data pgx.TraceBatchStartData) context.Context {
	var texts []string
	for _, query := range data.Batch.QueuedQueries {
		texts = append(texts, query.SQL)
	}
	return b.tracer.TraceQueryStart(ctx, conn, pgx.TraceQueryStartData{SQL: strings.Join(texts, "; ")})
}

func (batchAsQuery) TraceBatchQuery(context.Context, *pgx.Conn, pgx.TraceBatchQueryData) {}

func (b batchAsQuery) TraceBatchEnd(ctx context.Context, conn *pgx.Conn, data pgx.TraceBatchEndData) {
	b.tracer.TraceQueryEnd(ctx, conn, pgx.TraceQueryEndData{Err: data.Err})
}
