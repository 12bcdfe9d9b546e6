package postgres

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/troupe-go/troupe/persistence"
)

// Error codes that are handled specially (PostgreSQL, appendix A).
const (
	uniqueViolation       = "23505"
	serializationFailure  = "40001"
	deadlockDetected      = "40P01"
	lockNotAvailable      = "55P03"
	objectInUse           = "55006"
	queryCanceled         = "57014"
	undefinedTable        = "42P01"
	adminShutdown         = "57P01"
	duplicatePrepared     = "42P05"
	insufficientPrivilege = "42501"
	readOnlyTransaction   = "25006"
	tooManyConnections    = "53300"
	protocolViolation     = "08P01"
	unknownPrepared       = "26000"
)

// advice maps a SQLSTATE code, or a two-character error class, to the remedy that is appended to
// the error message.
var advice = map[string]string{
	readOnlyTransaction:   "the server is read-only; name all servers in the URL, so that the one that takes writes is found",
	"28":                  "check user and password in the URL, and pg_hba.conf on the server",
	"3D000":               "create the database, or name another one in the URL",
	insufficientPrivilege: "grant the user the rights on the schema and its tables, and EXECUTE on its functions, as docs/operate/schema-migrations.md shows",
	undefinedTable:        "the tables are gone; restore them from a backup, or start again to make new ones",
	"53100":               "the server's disk is full; free some space, nothing has to be restarted",
	tooManyConnections:    "the server has no connection left: raise max_connections, lower store.connectionsMax (or Readers and Writers in the program), or put a pooler in between",
	"53":                  "the server is short of resources; look at its log",
	lockNotAvailable:      "another process keeps a persistence id locked; look for one that is stuck in a transaction",
	queryCanceled:         "the server took longer than Timeout or its own statement_timeout",
	"25P04":               "the transaction took longer than the server's transaction_timeout",
	"57P03":               "the server is starting or stopping; it works again by itself",
	"58":                  "the server had an error of its system; look at its log",
	"XX":                  "the server reports an internal error; look at its log",
	serializationFailure:  "another transaction was in the way; the call can be repeated",
	deadlockDetected:      "another transaction was in the way; the call can be repeated",
}

// code returns the SQLSTATE code of err, or "" if err isn't from the server.
func code(err error) string {
	if e, ok := errors.AsType[*pgconn.PgError](err); ok {
		return e.Code
	}
	return ""
}

var errCapped = errors.New("the server is full, so the pool has yielded connections to other pools")

// These message fragments identify a connection limit of PgBouncer or of the server behind it. The
// text must be matched because PgBouncer reports all of its errors as protocolViolation. Older
// versions do that even for the server's refusal.
var (
	poolerFullTexts = []string{"max_client_conn", "max_db_client_connections", "max_user_client_connections"}
	serverFullTexts = []string{"too many clients", "too many connections", "remaining connection slots"}
)

const poolerFullAdvice = "the pooler has no connection left: raise the limit that it names, or lower store.connectionsMax"

const unknownAuthorityAdvice = "if a private authority has signed the server's certificate, as on Amazon RDS, " +
	"name the file with that authority's certificate in PGSSLROOTCERT, or in the URL's parameter sslrootcert"

// The function await_writers of migration 7 raises an error that begins with blockedWritesText. It
// advises cancelling a VACUUM, which needs more rights than a database's owner usually has. A
// released migration can't change, so blockedWritesAdvice adds the other remedy here.
const (
	blockedWritesText   = "writes wait for one of two things to end"
	blockedWritesAdvice = "if your user may not cancel the VACUUM, end the backup instead: stop its pg_dump, " +
		"or pass its server process to pg_terminate_backend, and start it again once writes work"
)

// isFull reports whether err means that a connection limit was reached: that of the server or a
// pooler, or a pool's temporary cap.
func isFull(err error) bool {
	if err == nil {
		return false
	}
	return code(err) == tooManyConnections || errors.Is(err, errCapped) || poolerReports(err, poolerFullTexts) || poolerReports(err, serverFullTexts)
}

func poolerReports(err error, texts []string) bool {
	e, ok := errors.AsType[*pgconn.PgError](err)
	return ok && e.Code == protocolViolation && slices.ContainsFunc(texts, func(text string) bool { return strings.Contains(e.Message, text) })
}

// adviceFor returns a suggested remedy for err, or "" if there is none.
func adviceFor(err error) string {
	c := code(err)
	switch {
	case errors.As(err, new(x509.UnknownAuthorityError)):
		return unknownAuthorityAdvice
	case poolerReports(err, poolerFullTexts):
		return poolerFullAdvice
	case isFull(err):
		return advice[tooManyConnections]
	case c == objectInUse && strings.Contains(err.Error(), blockedWritesText):
		return blockedWritesAdvice
	case advice[c] == "" && len(c) == 5:
		return advice[c[:2]]
	}
	return advice[c]
}

// refused reports whether the journal rejected a call as conflicting, fenced or invalid, as opposed
// to the store having failed.
func refused(err error) bool {
	return errors.Is(err, persistence.ErrConflict) || errors.Is(err, persistence.ErrFenced) || errors.Is(err, persistence.ErrInvalid)
}

// explained reports whether err already wraps a sentinel error of package persistence or a context
// error.
func explained(err error) bool {
	for _, known := range []error{
		persistence.ErrCorrupt, persistence.ErrClosed, persistence.ErrUnavailable, persistence.ErrInDoubt,
		context.Canceled, context.DeadlineExceeded,
	} {
		if errors.Is(err, known) {
			return true
		}
	}
	return refused(err)
}

// explain wraps a database error in persistence.ErrUnavailable, and appends a remedy if one is
// known. It returns nil, context errors and the errors of package persistence unchanged.
func explain(err error) error {
	if err == nil || explained(err) {
		return err
	}
	what := adviceFor(err)
	if what == "" {
		return fmt.Errorf("%w: %w", persistence.ErrUnavailable, err)
	}
	return fmt.Errorf("%w: %w: %s", persistence.ErrUnavailable, err, what)
}

// unanswered reports whether err leaves the outcome of the last statement open: the server
// didn't answer, answered that it is closing the connection, or didn't wait for its standbys.
func unanswered(err error) bool {
	var e *pgconn.PgError
	return err != nil && (!errors.As(err, &e) || e.SeverityUnlocalized != "ERROR")
}

// mapDeadline converts context.DeadlineExceeded into persistence.ErrUnavailable. It assumes that
// the expired deadline was Config.Timeout, and not that of a caller's context.
func mapDeadline(err error) error {
	if errors.Is(err, context.DeadlineExceeded) {
		return fmt.Errorf("%w: the server doesn't answer within Timeout (%s)", persistence.ErrUnavailable, err.Error())
	}
	return err
}

// isTransient reports whether err is due to another transaction or to a pooler, so that a retry helps.
func isTransient(err error) bool {
	switch code(err) {
	case serializationFailure, deadlockDetected, uniqueViolation:
		return true // uniqueViolation: another process created the head at the same moment
	}
	return isPreparedMismatch(err)
}
