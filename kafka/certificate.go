package kafka

import (
	"crypto/tls"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/clustered/certificate"
)

// watchCertificate lets the doctor report the client certificate of kgo.DialTLSConfig, until forget is called.
func watchCertificate(sys *actor.System, user string, brokers []string, options []kgo.Opt) (forget func()) {
	component := fmt.Sprintf("the Kafka %s at %s", user, strings.Join(splitBrokers(brokers), ","))
	config, _ := optionValue(brokers, options, kgo.DialTLSConfig).(*tls.Config)
	certificate.Watch(sys, component, config)
	return func() { certificate.Forget(sys, component) }
}
