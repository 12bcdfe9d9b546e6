package postgres

import (
	"context"
	"fmt"
	"net"

	"github.com/jackc/pgx/v5/pgxpool"
)

// LocalAddr returns the local address of a connection to the server. A node that discovers its
// cluster through the database advertises the host of that address.
func (s *Store) LocalAddr(ctx context.Context) (local net.Addr, err error) {
	err = s.read(ctx, func(ctx context.Context) error {
		return s.readers.AcquireFunc(ctx, func(conn *pgxpool.Conn) error {
			local = conn.Conn().PgConn().Conn().LocalAddr()
			return nil
		})
	})
	if err != nil {
		return nil, fmt.Errorf("connect to the database: %w", err)
	}
	return local, nil
}
