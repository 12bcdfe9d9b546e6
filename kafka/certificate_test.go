package kafka_test

import (
	"crypto/tls"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-go/troupe/internal/testing/testca"
	"github.com/troupe-go/troupe/kafka"
	"github.com/troupe-go/troupe/kafka/internal/kafkatest"
	"github.com/troupe-go/troupe/management/doctor"
)

func TestTheDoctorReportsClientCertificatesThatExpire(t *testing.T) {
	t.Parallel()
	ca := testca.New("127.0.0.1")
	b := kafkatest.Fake(t, kfake.TLS(&tls.Config{Certificates: []tls.Certificate{*ca.Issue()}}))
	expiring := ca.Issue(testca.Until(time.Now().Add(24 * time.Hour)))
	secure := kgo.DialTLSConfig(&tls.Config{RootCAs: ca.Pool(), Certificates: []tls.Certificate{*expiring}})
	in := (&inbox{t: t, broker: b, cfg: sourceConfig(b, b.Topic(1, secure), secure)}).start()
	publisher := publisherConfig(b, "notes")
	publisher.Client = append(publisher.Client, secure)
	_, err := kafka.NewPublisher(in.System(), publisher)
	require.NoError(t, err)
	reports := func(component string) bool {
		for _, f := range doctor.Examine(in.Cluster()) {
			if f.Rule == "certificate" {
				return strings.Contains(f.Problem, component)
			}
		}
		return false
	}
	in.until("both are reported", func() bool { return reports("the Kafka source of") && reports("the Kafka publisher of notes") })
	require.NoError(t, in.feed.Stop(t.Context()))
	in.until("only the publisher is reported", func() bool { return !reports("the Kafka source of") && reports("the Kafka publisher") })
}

func TestAnAddressWithAPasswordIsRefusedWithoutQuotingIt(t *testing.T) {
	for _, address := range []string{"shop:hunter2@kafka:9092", "shop:hunter2://x@kafka:9092", "shop:hunter2,x@kafka:9092"} {
		_, err := kafka.NewSource(kafka.SourceConfig{Brokers: []string{address}, Group: "g", Topics: []string{"t"}})
		require.ErrorContains(t, err, "kgo.SASL")
		require.NotContains(t, err.Error(), "hunter2")
	}
}
