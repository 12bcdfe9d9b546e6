package kafka

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"
)

// splitBrokers returns the individual broker addresses in entries. An entry may list several
// addresses, separated by commas or white space. The prefix PLAINTEXT:// is removed.
func splitBrokers(entries []string) []string {
	addrs := strings.FieldsFunc(strings.Join(entries, ","), func(r rune) bool { return r == ',' || unicode.IsSpace(r) })
	for i, addr := range addrs {
		if scheme, rest, ok := strings.Cut(addr, "://"); ok && strings.EqualFold(scheme, "plaintext") {
			addrs[i] = rest
		}
	}
	return addrs
}

// checkBrokers validates the broker addresses in entries. It rejects a scheme such as SASL_SSL://,
// because ignoring the scheme could send data without encryption.
func checkBrokers(entries []string) error {
	addrs := splitBrokers(entries)
	if len(addrs) == 0 {
		return errors.New("no brokers: set Brokers to addresses such as kafka-1:9092")
	}
	// Later errors would print the password.
	if slices.ContainsFunc(addrs, func(addr string) bool { return strings.Contains(addr, "@") }) {
		return errors.New("an address in Brokers contains a user: write host:port, and put kgo.SASL into Client")
	}
	for _, addr := range addrs {
		if scheme, _, ok := strings.Cut(addr, "://"); ok {
			return fmt.Errorf("an address in Brokers begins with %s://: write host:port, and put kgo.DialTLSConfig and kgo.SASL into Client if the listener needs them", scheme)
		}
	}
	return nil
}

// checkTopic returns an error if name isn't a valid Kafka topic name. field identifies the setting
// in the error message.
func checkTopic(field, name string) error {
	const allowed = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"
	if name == "" || name == "." || name == ".." || len(name) > 249 || strings.Trim(name, allowed) != "" {
		return fmt.Errorf("%s is %q: a topic's name has 1 to 249 letters, digits, dots, underscores or hyphens", field, name)
	}
	return nil
}
