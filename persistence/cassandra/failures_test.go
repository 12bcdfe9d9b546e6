package cassandra

import (
	"crypto/tls"
	"errors"
	"net"
	"testing"

	gocql "github.com/apache/cassandra-gocql-driver/v2"
	"github.com/stretchr/testify/require"
)

func TestARefusalDuringAnOutageIsReportedOnce(t *testing.T) {
	host, err := gocql.NewHostInfoFromAddrPort(net.IPv4(127, 0, 0, 1), 1)
	require.NoError(t, err)
	_, noFile := readParameterFile("password_file", "s3cr3t")
	down := &net.OpError{Op: "dial", Err: errors.New("connection refused")}
	for want, refusal := range map[string]error{
		"password_file can't be read": noFile,
		"tls_ca":                      &tls.CertificateVerificationError{Err: errors.New("expired")},
		"client certificate":          &net.OpError{Op: "remote error", Err: errors.New("tls: bad certificate")},
	} {
		var reports []error
		f, h := newFailures(true), health{onChange: func(err error) { reports = append(reports, err) }}
		for range 2 { // a second outage is reported like the first
			reports = nil
			for _, err := range []error{down, down, refusal, down, refusal, nil} {
				f.ObserveConnect(gocql.ObservedConnect{Host: host, Err: err})
				h.set(f.explain(host))
			}
			require.Len(t, reports, 3)
			require.ErrorContains(t, reports[0], "that the servers are running")
			require.ErrorContains(t, reports[1], want)
			require.NotContains(t, reports[1].Error(), "s3cr3t")
			require.NoError(t, reports[2])
		}
	}
}

// unauthorized is a server's refusal of a statement.
type unauthorized string

func (unauthorized) Code() int         { return gocql.ErrCodeUnauthorized }
func (u unauthorized) Message() string { return string(u) }
func (u unauthorized) Error() string   { return string(u) }

func TestAnUnreadableRoleIsBlamedOnItsKeyspace(t *testing.T) {
	unreadable := unauthorized("Unable to perform authorization of super-user permission: Cannot achieve consistency level QUORUM")
	require.ErrorContains(t, new(Store).blameReplication(t.Context(), unreadable, nil), "system_auth")
	revoked := unauthorized("User ada has no SELECT permission")
	require.Equal(t, revoked, new(Store).blameReplication(t.Context(), revoked, nil))
}
