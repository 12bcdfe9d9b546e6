package cassandra

import (
	"crypto/tls"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"

	gocql "github.com/apache/cassandra-gocql-driver/v2"

	"github.com/troupe-go/troupe/persistence"
)

// failures collects why connections fail during Open. The driver's own error has only the text of the last failure.
type failures struct {
	next gocql.ConnectObserver // the program's; may be nil

	mu        sync.Mutex
	byAddress map[string]error // nil after Open
}

// ObserveConnect implements gocql.ConnectObserver.
func (f *failures) ObserveConnect(c gocql.ObservedConnect) {
	if f.next != nil {
		f.next.ObserveConnect(c)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if c.Err != nil && f.byAddress != nil {
		f.byAddress[c.Host.ConnectAddressAndPort()] = c.Err
	}
}

// of returns the failure of an address during Open, or nil.
func (f *failures) of(address string) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.byAddress[address]
}

// finish ends the collection, and returns the failures.
func (f *failures) finish() map[string]error {
	f.mu.Lock()
	defer f.mu.Unlock()
	all := f.byAddress
	f.byAddress = nil
	return all
}

// explainFailures returns the error of a session that couldn't be opened. cause is the driver's error.
func explainFailures(at location, failed map[string]error, cause error, encrypted bool) error {
	if len(failed) == 0 {
		return fmt.Errorf("%w: no connection to %v: %v; check the hosts in the URL", persistence.ErrUnavailable, at.hosts, cause)
	}
	kind := persistence.ErrUnavailable
	var causes, advice []string
	for _, address := range slices.Sorted(maps.Keys(failed)) {
		fix, permanent := adviceFor(failed[address], encrypted)
		if permanent {
			kind = persistence.ErrInvalid
		}
		if !slices.Contains(advice, fix) {
			advice = append(advice, fix)
		}
		causes = append(causes, fmt.Sprintf("%s: %v", address, failed[address]))
	}
	return fmt.Errorf("%w: no connection to Cassandra (%s); %s", kind, strings.Join(causes, "; "), strings.Join(advice, "; "))
}

// adviceFor returns the fix for a connection that has failed, and whether waiting is certain not to help.
func adviceFor(err error, encrypted bool) (advice string, permanent bool) {
	var refusal gocql.RequestError
	network, _ := errors.AsType[*net.OpError](err)
	_, unverified := errors.AsType[*tls.CertificateVerificationError](err)
	_, plain := errors.AsType[tls.RecordHeaderError](err)
	switch text := err.Error(); {
	case errors.As(err, &refusal) && refusal.Code() == gocql.ErrCodeCredentials: // also while the replicas of the roles are down
		return "check the user and the password; write a % in the password as %25", strings.Contains(text, "incorrect")
	case strings.Contains(text, "authentication required"):
		return "add a user and a password to the URL: " + urlForm, true
	case unverified:
		return "name the servers' authority with the parameter tls_ca, and a name in their certificates with tls_server_name", true
	case plain:
		return "the server doesn't use TLS at this port; enable client_encryption_options, or remove TLS from the URL", true
	case network != nil && network.Op == "dial":
		return "check the hosts and ports in the URL, and that the servers are running", false
	case encrypted:
		return "check that the port is that of Cassandra's clients with TLS; if the servers require a client certificate, set tls_cert and tls_key", false
	}
	return "check that the port is that of Cassandra's clients; if the servers require TLS, add tls=true to the URL", false
}
