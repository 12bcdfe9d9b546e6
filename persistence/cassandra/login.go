package cassandra

import (
	"errors"
	"fmt"
	"os"
	"strings"

	gocql "github.com/apache/cassandra-gocql-driver/v2"

	"github.com/troupe-go/troupe/persistence/storekit"
)

// login holds the credentials from the store's URL.
type login struct{ user, password, passwordFile string }

func (l login) check() error {
	switch {
	case l.passwordFile != "" && l.user == "":
		return errors.New("the URL has password_file, but no user; write cassandra://user@host/keyspace")
	case l.passwordFile != "" && l.password != "":
		return errors.New("the URL has both a password and password_file; remove one")
	}
	return nil
}

// authenticator returns the credentials for a new connection. It rereads the password file each
// time, so that the password can change without a restart.
func (l login) authenticator(*gocql.HostInfo) (gocql.Authenticator, error) {
	if l.passwordFile != "" {
		content, err := readParameterFile("password_file", l.passwordFile)
		if err != nil {
			return nil, err
		}
		l.password = strings.TrimRight(string(content), "\r\n")
	}
	return gocql.PasswordAuthenticator{Username: l.user, Password: l.password}, nil
}

// fileError wraps an error from reading or parsing a password, key or certificate file that the URL
// names.
type fileError struct{ error }

func (e fileError) Unwrap() error { return e.error }

// readParameterFile reads the file that a parameter of the URL names. Errors omit the path, because
// it may be a misplaced secret.
func readParameterFile(parameter, path string) ([]byte, error) {
	content, err := storekit.ReadText(path)
	if failed, ok := errors.AsType[*os.PathError](err); ok {
		err = failed.Err
	}
	if err != nil {
		return nil, fileError{fmt.Errorf("the file of the parameter %s can't be read: %w", parameter, err)}
	}
	return content, nil
}
