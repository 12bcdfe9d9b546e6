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

// The driver's errors quote the connection string, or parts of it. In a malformed string, any part may belong to the password.

const quotingAdvice = "in a URL, write @ / ? % and a space in the password as %40 %2F %3F %25 and %20; " +
	"in a list of keywords, put an empty value or a value with spaces in single quotes"

// malformed returns the cause of an error of the driver's parser, without any text of the connection string.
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
	// passwordKeyword matches a value that has swallowed the password, as the user in "user= password=secret".
	passwordKeyword = regexp.MustCompile(`(?i)(password|pwd)\s*=`)
	// strayAt matches a URL with an @ that doesn't end the user's name and password.
	strayAt = regexp.MustCompile(`(?s)^\w+://[^:@/]*:[^@/]*[@/].*@`)
)

// undefinedObject is the server's code for an unknown parameter.
const undefinedObject = "42704"

// withoutPassword removes the details from a failure to connect if they may show a part of the password.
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

// kindOf returns the exported error that stays when the details of a failure to connect are removed.
func kindOf(err error) error {
	if errors.Is(err, persistence.ErrUnavailable) {
		return persistence.ErrUnavailable
	}
	return persistence.ErrInvalid
}
