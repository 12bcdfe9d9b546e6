package cassandra_test

import (
	"context"
	"fmt"
	"testing"

	gocql "github.com/apache/cassandra-gocql-driver/v2"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/benchmarks/internal/accounts"
)

const fence = 1

// bareWriter makes one fenced conditional append for each event, and nothing else. Its events have no order across ids.
type bareWriter struct {
	session       *gocql.Session
	table, update string
	ids           [callers]string
	written       [callers]int64
}

func newBareWriter(b *testing.B, s *server) *bareWriter {
	w := &bareWriter{session: s.session, table: s.newKeyspace(b) + ".events"}
	w.update = "UPDATE " + w.table + " SET highest = ?, fence = ?, payload = ? WHERE id = ? AND seq = ? IF highest = ? AND fence <= ?"
	create := "CREATE TABLE " + w.table + " (id text, seq bigint, highest bigint STATIC, fence bigint STATIC, payload blob, PRIMARY KEY (id, seq))"
	require.NoError(b, w.session.Query(create).ExecContext(b.Context()))
	for caller := range w.ids {
		w.ids[caller] = accounts.ID(caller)
		claim := "INSERT INTO " + w.table + " (id, highest, fence) VALUES (?, 0, ?) IF NOT EXISTS"
		require.NoError(b, w.swap(b.Context(), claim, w.ids[caller], fence))
	}
	return w
}

func (w *bareWriter) swap(ctx context.Context, statement string, args ...any) error {
	current := map[string]any{}
	applied, err := w.session.Query(statement, args...).PageSize(0).MapScanCASContext(ctx, current)
	if err == nil && !applied {
		err = fmt.Errorf("a conditional write is refused: the table has %v", current)
	}
	return err
}

func (w *bareWriter) write(ctx context.Context, caller int) error {
	w.written[caller]++
	seq := w.written[caller]
	return w.swap(ctx, w.update, seq, fence, accounts.Payload, w.ids[caller], seq, seq-1, fence)
}

func (w *bareWriter) drain(context.Context) error { return nil }

func (w *bareWriter) verify(tb testing.TB) {
	for caller, written := range w.written {
		var stored int64
		require.NoError(tb, w.session.Query("SELECT count(payload) FROM "+w.table+" WHERE id = ?", w.ids[caller]).ScanContext(tb.Context(), &stored))
		require.Equal(tb, written, stored)
	}
}
