package cassandra

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync/atomic"

	gocql "github.com/apache/cassandra-gocql-driver/v2"
	lru "github.com/hashicorp/golang-lru/v2"

	"github.com/troupe-go/troupe/persistence"
)

// maxFailures limits the number of server addresses whose connection errors are remembered. Servers
// can change their addresses, so the set would otherwise grow without bound.
const maxFailures = 1024

// failures remembers the latest connection error of each server. The driver reconnects in the
// background and reports only "no connections" to statements, so the cause would otherwise be lost.
type failures struct {
	next      gocql.ConnectObserver // the application's own observer, which is also called; or nil
	encrypted bool
	byAddress *lru.Cache[string, error]
	opened    atomic.Bool // set once Open has stopped connecting
	count     atomic.Uint64
}

func newFailures(encrypted bool) *failures {
	byAddress, _ := lru.New[string, error](maxFailures) // fails only for a size below 1
	return &failures{encrypted: encrypted, byAddress: byAddress}
}

// ObserveConnect implements gocql.ConnectObserver.
func (f *failures) ObserveConnect(c gocql.ObservedConnect) {
	if f.next != nil {
		f.next.ObserveConnect(c)
	}
	if c.Err == nil {
		f.byAddress.Remove(c.Host.ConnectAddressAndPort())
		return
	}
	f.count.Add(1)
	f.byAddress.Add(c.Host.ConnectAddressAndPort(), c.Err)
}

// duringOpen returns the last connection error of address, if any, while Open is still connecting.
// Afterwards it always returns nil.
func (f *failures) duringOpen(address string) error {
	if f.opened.Load() {
		return nil
	}
	err, _ := f.byAddress.Peek(address)
	return err
}

// explainOpen builds the error that Open returns when it can't connect, from the recorded
// connection errors. cause is the driver's error, which is used if none were recorded.
func (f *failures) explainOpen(at location, cause error) error {
	switch worst, err := f.summarize(f.byAddress.Keys()); {
	case err == nil:
		return fmt.Errorf("%w: no connection to %v: %v; check the hosts in the URL", persistence.ErrUnavailable, at.hosts, cause)
	case worst == refusedForGood:
		return fmt.Errorf("%w: %w", persistence.ErrInvalid, err)
	default:
		return fmt.Errorf("%w: %w", persistence.ErrUnavailable, err)
	}
}

// explain summarises the connection errors of hosts; it is the session's cql.Explainer. Unlike the
// error of Open, its result never matches persistence.ErrInvalid, because callers would conclude
// that their data is invalid and stop retrying.
func (f *failures) explain(hosts ...*gocql.HostInfo) error {
	var addresses []string
	for _, host := range hosts {
		addresses = append(addresses, host.ConnectAddressAndPort())
	}
	_, err := f.summarize(addresses)
	return err
}

// summarize combines the connection errors of addresses into one error with advice, and returns
// their highest severity. The error is nil if none of the addresses has failed.
func (f *failures) summarize(addresses []string) (worst severity, _ error) {
	var causes, advice []string
	for _, address := range slices.Sorted(slices.Values(addresses)) {
		err, failed := f.byAddress.Peek(address)
		if !failed {
			continue
		}
		fix, level := adviceFor(err, f.encrypted)
		position := len(causes)
		if level > worst { // the worst cause leads, because the list may be cut short
			worst, position = level, 0
		}
		causes, advice = slices.Insert(causes, position, fmt.Sprintf("%s: %v", address, err)), append(advice, fix)
	}
	if len(causes) == 0 {
		return worst, nil
	}
	slices.Sort(advice)
	problem, fixes := "no connection to Cassandra ("+abridge(causes)+")", strings.Join(slices.Compact(advice), "; ")
	if worst == unreachable {
		return worst, errors.New(problem + "; " + fixes)
	}
	return worst, &misconfiguration{problem, fixes}
}

// misconfiguration is a failure that looks like an outage, but needs an operator to change something.
type misconfiguration struct{ problem, advice string }

func (m *misconfiguration) Error() string { return m.problem + "; " + m.advice }

// severity classifies the failure of a connection.
type severity int

const (
	unreachable    severity = iota // the server may simply be down
	refused                        // the login or TLS has failed, possibly only for the moment
	refusedForGood                 // a configuration error that retrying can't fix
)

const authAdvice = "the server can't check the login: start the servers that hold the keyspace system_auth, and give it three replicas in each data centre"

// adviceFor returns advice for the operator on the connection error err, and its severity.
// encrypted indicates that the store uses TLS.
func adviceFor(err error, encrypted bool) (advice string, level severity) {
	network, _ := errors.AsType[*net.OpError](err)
	_, unverified := errors.AsType[*tls.CertificateVerificationError](err)
	_, plain := errors.AsType[tls.RecordHeaderError](err)
	_, badFile := errors.AsType[fileError](err)
	const checkPassword = "the login was refused: check the user and the password; write a % in the password as %25"
	switch text, login := err.Error(), hasCode(err, gocql.ErrCodeCredentials); {
	case badFile:
		return "restore the file, which is read again for each connection", refused
	case login && strings.Contains(text, "incorrect"):
		return checkPassword, refusedForGood
	case login && strings.Contains(text, "Unable to perform") || lacksReplicas(err):
		return authAdvice, refused
	case login:
		return checkPassword, refused
	case strings.Contains(text, "authentication required"):
		return "add a user and a password to the URL: " + urlForm, refusedForGood
	case unverified:
		return "check that the servers' certificates are valid; name their authority with the parameter tls_ca, and a name in them with tls_server_name", refusedForGood
	case plain:
		return "the server doesn't use TLS at this port; enable client_encryption_options, or remove TLS from the URL", refusedForGood
	case strings.Contains(text, "remote error: tls"):
		return "the server has refused the TLS handshake; set tls_cert and tls_key to a valid client certificate that it trusts", refused
	case network != nil && network.Op == "dial":
		return "check the hosts and ports in the URL, and that the servers are running", unreachable
	case encrypted:
		return "check that the server responds, and that the port is that of Cassandra's clients with TLS; if the servers require a client certificate, set tls_cert and tls_key", unreachable
	}
	return "check that the server responds, and that the port is that of Cassandra's clients; if the servers require TLS, add tls=true to the URL", unreachable
}
