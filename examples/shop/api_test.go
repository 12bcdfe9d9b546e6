package main

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"
)

// failingDatabase fails each connection with its error.
type failingDatabase struct{ err error }

func (d failingDatabase) Connect(context.Context) (driver.Conn, error) { return nil, d.err }
func (failingDatabase) Driver() driver.Driver                          { return nil }

func TestAReadOfTheSalesCanBeRetriedAfterTheDatabaseClosedItsConnection(t *testing.T) {
	for cause, status := range map[error]int{
		io.ErrUnexpectedEOF:         http.StatusServiceUnavailable,
		errors.New("no such table"): http.StatusInternalServerError,
	} {
		db := sql.OpenDB(failingDatabase{cause})
		response := httptest.NewRecorder()
		respond(api{db: db}.table)(response, httptest.NewRequest("GET", "/sales", nil))
		require.NoError(t, db.Close())
		require.Equal(t, status, response.Code, cause)
	}
}
