package management

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/troupe-go/troupe/internal/gossip/memberdata"
	"github.com/troupe-go/troupe/internal/ops/httpserver"
	"github.com/troupe-go/troupe/management/doctor"
	"github.com/troupe-go/troupe/persistence"
)

// Config configures a node's HTTP management server. The zero value serves the health probes and
// the metrics on the loopback interface.
type Config struct {
	// Listen is the address to serve on. Default "127.0.0.1:8558".
	Listen string
	// Advertise is the address at which clients and other nodes reach the management server, such
	// as "shop-1.example.com:8558". Set it if that address differs from Listen: behind a proxy, in
	// a container, or if Listen names no host. The server accepts requests for this host name, and
	// [Server.Advertised] returns the address for use in service discovery. Default: the address on
	// which the server listens.
	Advertise string
	// Socket is the path of a Unix socket to serve on as well. Only the user of this process and
	// root can connect to it, and they don't need to send the token. It works only if Token is set,
	// and only with [Start], not with [Handler]. Default: none.
	Socket string
	// Token is the secret that authenticates clients. A client sends it as "Authorization: Bearer
	// …", or as the password of basic authentication with any user name. It must be at least 16
	// bytes long. Without a token, the server provides only the health probes, the metrics and an
	// empty dashboard, and doesn't answer management requests from other nodes.
	Token string
	// Journal lets clients with the token read stored events, and the states of entities and sagas.
	// Default nil: none of these is shown. It needs Token. If the journal has a method Err() error,
	// as Troupe's stores do, the node isn't ready while Err returns an error.
	Journal persistence.EventReader
	// Values lets clients with the token read the values of distributed data, which may include
	// user data. Default false: only keys with types and sizes are shown. It needs Token.
	Values bool
	// Writes enables the API routes that make changes. They cover membership, log levels,
	// projections, feeds, outboxes, sagas and shard placement, and can stop actors and send
	// messages to actors. Default false.
	Writes bool
	// Hosts are the DNS names that clients may use to reach the node, in addition to IP addresses
	// and "localhost". Requests with any other Host header are refused, because another website may
	// have tricked a browser into sending them (DNS rebinding).
	Hosts []string
	// TLS configures encryption. Default nil: none.
	TLS *tls.Config
	// Certificates lists the names of the client certificates that grant access without a token.
	// The TLS field must be configured to request and verify client certificates. Default: every
	// client needs the token.
	Certificates []string
	// Ready and Alive are the application's own readiness and liveness checks, which run in
	// addition to the built-in checks. Load balancers send no requests to a node that isn't ready,
	// and orchestrators restart a node that isn't alive. The checks run for the health probes, the
	// metrics and the doctor.
	Ready, Alive []Check
	// Metrics returns the program's own metrics, which /metrics serves after those of Troupe. Their
	// names get no prefix, and must not begin with troupe_. Each scrape calls the function, and waits
	// for CheckTimeout at most. An invalid metric is logged and left out. Default: none.
	Metrics func() []Metric
	// Accepted are the doctor's rules to silence on this node, such as "one-seed". See package
	// management/doctor. Default: none.
	Accepted []string
	// ReportsIn is a folder to which the node writes a diagnostics archive if it stops without
	// leaving the cluster gracefully, for example because it was downed. It needs Token. Default:
	// none is written.
	ReportsIn string
	// ReportOn is a signal, such as SIGUSR1, that makes the node write a diagnostics archive to the
	// folder ReportsIn. SIGQUIT, SIGINT, SIGTERM and SIGKILL aren't allowed, because they terminate
	// the process. It needs ReportsIn. Default: none.
	ReportOn os.Signal
	// CheckTimeout limits the total time of a request's health checks. Default 1 s.
	CheckTimeout time.Duration
	// EventsMax is the maximum number of clients that may stream cluster events or the live log at
	// the same time. Default 100.
	EventsMax int
}

const (
	listenDefault = "127.0.0.1:8558"
	minToken      = 16
	tokenKey      = "management.token" // the key of Config.Token in a configuration file
)

func (c Config) listen() string              { return cmp.Or(c.Listen, listenDefault) }
func (c Config) checkTimeout() time.Duration { return cmp.Or(c.CheckTimeout, time.Second) }
func (c Config) eventsMax() int              { return cmp.Or(c.EventsMax, 100) }

// Validate returns an error for the first field that is out of range or contradicts
// another.
func (c Config) Validate() error {
	if _, _, err := net.SplitHostPort(c.listen()); err != nil {
		return fmt.Errorf("Listen: %w", httpserver.ListenError{Cause: err})
	}
	if c.Advertise != "" {
		if err := memberdata.ValidAddr(c.Advertise); err != nil {
			return fmt.Errorf("Advertise: %w", err)
		}
	}
	switch {
	case c.Token != "" && len(c.Token) < minToken:
		return fmt.Errorf("Token has %d bytes; choose at least %d, at random", len(c.Token), minToken)
	case strings.TrimSpace(c.Token) != c.Token:
		return fmt.Errorf("Token begins or ends with white space, which no client can send; if it comes from a file, use strings.TrimSpace")
	case len(c.Certificates) > 0 && (c.Token == "" || c.TLS == nil || c.TLS.ClientAuth < tls.VerifyClientCertIfGiven):
		return fmt.Errorf("Certificates needs Token, which the nodes need among themselves, " +
			"and TLS with ClientCAs and a ClientAuth that verifies certificates")
	case c.Writes && c.Token == "":
		return fmt.Errorf("Writes is set without Token: anybody could stop the cluster")
	case c.Socket != "" && c.Token == "":
		return fmt.Errorf("Socket is set without Token, so nothing is recorded that could be read there")
	case c.ReportsIn != "" && c.Token == "":
		return fmt.Errorf("ReportsIn is set without Token, so nothing is recorded that could be reported")
	case c.ReportOn != nil && c.ReportsIn == "":
		return fmt.Errorf("ReportOn is set without ReportsIn, the folder for the report")
	case slices.Contains([]os.Signal{syscall.SIGQUIT, os.Interrupt, syscall.SIGTERM, os.Kill}, c.ReportOn):
		return fmt.Errorf("ReportOn is %v, which ends the process; choose another one, such as syscall.SIGUSR1", c.ReportOn)
	case c.Journal != nil && c.Token == "":
		return fmt.Errorf("Journal is set without Token, so nobody could read it")
	case c.Values && c.Token == "":
		return fmt.Errorf("Values is set without Token, so nobody could read them")
	case c.CheckTimeout < 0:
		return fmt.Errorf("CheckTimeout is %v; it can't be negative", c.CheckTimeout)
	case c.EventsMax < 0:
		return fmt.Errorf("EventsMax is %d; it can't be negative", c.EventsMax)
	}
	for _, rule := range c.Accepted {
		if !doctor.Known(rule) {
			return fmt.Errorf("Accepted has %q, which is no rule of the doctor; docs/operate/doctor.md lists them", rule)
		}
	}
	for _, check := range append(c.Ready[:len(c.Ready):len(c.Ready)], c.Alive...) {
		if check.Name == "" || check.Run == nil {
			return fmt.Errorf("check %q: it needs a name and a function", check.Name)
		}
	}
	return nil
}

// Check is a health check that the application adds to [Config.Ready] or [Config.Alive].
type Check struct {
	// Name identifies the check.
	Name string
	// Run performs the health check, and returns an error if the node is unhealthy. It must return
	// when ctx is done. At that point the check counts as failed, and a Run that ignores ctx keeps
	// occupying a goroutine.
	Run func(ctx context.Context) error
}
