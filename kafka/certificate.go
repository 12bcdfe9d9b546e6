package kafka

import (
	"crypto/tls"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/clustered/certificate"
)

// watchCertificate registers the client certificate that options set with kgo.DialTLSConfig, so
// that the doctor can report its expiry. user describes the source or publisher in that report.
// Calling forget removes the registration.
func watchCertificate(sys *actor.System, user string, brokers []string, options []kgo.Opt) (forget func()) {
	component := fmt.Sprintf("the Kafka %s at %s", user, strings.Join(splitBrokers(brokers), ","))
	config, _ := optionValue(brokers, options, kgo.DialTLSConfig).(*tls.Config)
	certificate.Watch(sys, component, config)
	return func() { certificate.Forget(sys, component) }
}
