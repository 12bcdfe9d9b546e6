package main

import (
	"context"
	"database/sql"
	"fmt"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/persistence/projection"
)

// Sales is a row of the sales table: the pieces sold and the revenue of one product.
type Sales struct {
	Product string `json:"product"`
	Pieces  int64  `json:"pieces"`
	Revenue int64  `json:"revenue"`
}

// openSales returns the node's database, after creating the sales table if it is missing. The SQL
// works on SQLite and PostgreSQL.
func openSales(n *troupe.Node) (*sql.DB, error) {
	db, err := n.DB()
	if err != nil {
		return nil, err
	}
	for range 2 { // in PostgreSQL, the statement fails if another node creates the table at the same moment
		_, err = db.ExecContext(n.Context(),
			`CREATE TABLE IF NOT EXISTS sales (product TEXT PRIMARY KEY, pieces BIGINT NOT NULL, revenue BIGINT NOT NULL)`)
		if err == nil {
			return db, nil
		}
	}
	return nil, fmt.Errorf("create the table of sales: %w", err)
}

// countSales applies the customers' events to the sales table. The update needn't be idempotent,
// because the projection commits its offset in the same transaction tx.
func countSales(ctx context.Context, tx *sql.Tx, events []projection.Event) error {
	for _, event := range events {
		var change Sales
		switch e := event.Value.(type) {
		case Booked:
			change = Sales{e.Purchase.Product, e.Purchase.Pieces, e.Purchase.Total}
		case Cancelled:
			change = Sales{e.Purchase.Product, -e.Purchase.Pieces, -e.Purchase.Total}
		}
		if change == (Sales{}) {
			continue
		}
		_, err := tx.ExecContext(ctx, `INSERT INTO sales VALUES ($1, $2, $3) ON CONFLICT (product)
			DO UPDATE SET pieces = sales.pieces + excluded.pieces, revenue = sales.revenue + excluded.revenue`,
			change.Product, change.Pieces, change.Revenue)
		if err != nil {
			return err
		}
	}
	return nil
}

// bestsellers returns the products with the highest revenue.
func bestsellers(ctx context.Context, db *sql.DB, limit int) ([]Sales, error) {
	rows, err := db.QueryContext(ctx,
		`SELECT product, pieces, revenue FROM sales WHERE pieces <> 0 ORDER BY revenue DESC, product LIMIT $1`, limit)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	all := []Sales{}
	for rows.Next() {
		var s Sales
		if err := rows.Scan(&s.Product, &s.Pieces, &s.Revenue); err != nil {
			return nil, err
		}
		all = append(all, s)
	}
	return all, rows.Err()
}
