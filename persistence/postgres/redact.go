package postgres

import (
	"errors"
	"fmt"
	"net"
	"regexp"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/troupe-go/troupe/persistence"
)

// quotingAdvice explains how to escape a password. It replaces the details of pgx's errors, which
// quote the connection string: in a malformed string, any part may belong to the password.

const quotingAdvice = "in a URL, write @ / ? % and a space in the password as %40 %2F %3F %25 and %20; " +
	"in a list of keywords, put an empty value or a value with spaces in single quotes"

// malformed converts an error from parsing a connection string into one that wraps
// persistence.ErrInvalid. It keeps the cause, but removes the quoted input, which may contain the
// password.
func malformed(err error) error {
	cause := "failed to parse"
	if parse, ok := errors.AsType[*pgconn.ParseConfigError](err); ok {
		anonymous := *parse
		anonymous.ConnString = ""
		_, cause, _ = strings.Cut(anonymous.Error(), "`: ")
		// These two causes name only files and services. The details of the others quote values.
		if strings.HasPrefix(cause, "failed to configure TLS") || strings.HasPrefix(cause, "failed to read service") {
			return fmt.Errorf("%w: connection string: %s", persistence.ErrInvalid, cause)
		}
		if end := strings.IndexAny(cause, `:("`); end >= 0 {
			cause = strings.TrimSpace(cause[:end])
		}
	}
	return fmt.Errorf("%w: connection string: %s; %s", persistence.ErrInvalid, cause, quotingAdvice)
}

var (
	// passwordKeyword detects a password that was parsed as the value of another setting. For
	// example, "user= password=secret" sets the user to "password=secret".
	passwordKeyword = regexp.MustCompile(`(?i)(password|pwd)\s*=`)
	// strayAt matches a URL whose password probably contains an unescaped @ or /.
	strayAt = regexp.MustCompile(`(?s)^\w+://[^:@/]*:[^@/]*[@/].*@`)
)

// undefinedObject is the server's code for an unknown parameter.
const undefinedObject = "42704"

// withoutPassword removes the details from a failure to connect if they may show a part of the
// password.
func withoutPassword(url string, err error) error {
	connect, ok := errors.AsType[*pgconn.ConnectError](err)
	if !ok {
		return err
	}
	// Without "@host", the user is taken for the host, and the password for the port or the database.
	if lookup, unknown := errors.AsType[*net.DNSError](err); unknown && strings.Contains(url, "://") && !strings.Contains(url, "@") {
		return fmt.Errorf("%w: %w; a URL with a user has the form postgres://user:password@host/database", kindOf(err), lookup)
	}
	c := connect.Config
	shown := fmt.Sprint(c.Host, " ", c.User, " ", c.Database, " ", c.RuntimeParams)
	refusal, refused := errors.AsType[*pgconn.PgError](err)
	if !strayAt.MatchString(url) && !passwordKeyword.MatchString(shown) && !(refused && refusal.Code == undefinedObject && c.Password != "") {
		return err
	}
	cause := "can't connect"
	if refused {
		cause = "the server refuses with SQLSTATE " + refusal.Code
	}
	return fmt.Errorf("%w: %s, and the details may show the password; check the connection string: %s", kindOf(err), cause, quotingAdvice)
}

// kindOf returns the sentinel error that the redacted form of the connection error err should wrap.
func kindOf(err error) error {
	if errors.Is(err, persistence.ErrUnavailable) {
		return persistence.ErrUnavailable
	}
	return persistence.ErrInvalid
}
