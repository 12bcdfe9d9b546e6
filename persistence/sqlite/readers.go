package sqlite

import (
	"context"
	"database/sql"
	"sync"
)

// readers is the pool of connections that read. Each connection prepares a query once, because
// parsing and planning a query takes as long as reading a few hundred events.
//
// If a query has a plain "LIMIT ?", SQLite plans it again each time that the parameter is bound.
// Queries avoid that by wrapping the parameter in a CAST.
type readers struct {
	db *sql.DB

	mu       sync.Mutex
	prepared map[string]*sql.Stmt // prepared statements by SQL text; the set of texts is fixed
}

func openReaders(path string, cfg Config) (*readers, error) {
	db, err := openDB(existingDSN(path, cfg.waiting(), "query_only(1)"))
	if err != nil {
		return nil, err
	}
	db.SetMaxOpenConns(cfg.readers() + 1) // Store.anchor occupies one connection permanently
	db.SetMaxIdleConns(cfg.readers())
	return &readers{db: db, prepared: map[string]*sql.Stmt{}}, nil
}

func (r *readers) query(ctx context.Context, text string, args ...any) (*sql.Rows, error) {
	stmt, err := r.prepare(ctx, text)
	if err != nil {
		return nil, err
	}
	return stmt.QueryContext(ctx, args...)
}

func (r *readers) queryRow(ctx context.Context, text string, args ...any) *sql.Row {
	stmt, err := r.prepare(ctx, text)
	if err != nil { // only database/sql can put an error into a Row
		return r.db.QueryRowContext(ctx, text, args...)
	}
	return stmt.QueryRowContext(ctx, args...)
}

func (r *readers) prepare(ctx context.Context, text string) (*sql.Stmt, error) {
	r.mu.Lock()
	stmt := r.prepared[text]
	r.mu.Unlock()
	if stmt != nil {
		return stmt, nil
	}
	stmt, err := r.db.PrepareContext(ctx, text) // may wait for a connection, so the lock isn't held
	if err != nil {
		return nil, err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if first := r.prepared[text]; first != nil {
		return first, stmt.Close()
	}
	r.prepared[text] = stmt
	return stmt, nil
}

func (r *readers) close() error { return r.db.Close() }
