package cassandra

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Any part of a malformed URL may belong to the password, so the errors of this file quote no values.

const (
	scheme      = "cassandra://"
	urlForm     = scheme + "[user:password@]host1[:port],host2[:port]/keyspace"
	defaultPort = 9042
)

// parameterNames lists the parameters of a URL.
var parameterNames = []string{"replication", "manual_schema", "password_file", "tls", "tls_ca", "tls_cert", "tls_key", "tls_server_name"}

var (
	// queryStart matches the start of the URL's query, so that an @ in a parameter isn't mistaken
	// for the end of the password.
	queryStart   = regexp.MustCompile(`(?i)/[\w"%]*/?\?(` + strings.Join(parameterNames, "|") + `|user\w*|pass\w*|pwd)=`)
	hostName     = regexp.MustCompile(`^\w[\w.-]*$`)
	keyspaceName = regexp.MustCompile(`^\w{1,48}$`)
	plainName    = regexp.MustCompile(`^[\w-]{1,32}$`)
)

// location is a parsed URL.
type location struct {
	hosts    []address
	keyspace string
	// replication is the replication factor with which Open creates a missing keyspace. If it is 0,
	// the keyspace must exist.
	replication  int
	manualSchema bool
	login        login
	tls          tlsParameters
}

// address is the host and port of one server in the store's URL.
type address struct {
	host string
	port int
}

func (a address) String() string { return net.JoinHostPort(a.host, strconv.Itoa(a.port)) }

// cutScheme returns a URL without its scheme, and reports whether the scheme is Cassandra's.
func cutScheme(text string) (rest string, ok bool) {
	text = strings.TrimSpace(text)
	if len(text) < len(scheme) || !strings.EqualFold(text[:len(scheme)], scheme) {
		return "", false
	}
	return text[len(scheme):], true
}

func parseURL(text string) (at location, err error) {
	rest, ok := cutScheme(text)
	if !ok {
		return location{}, errors.New("the URL must have the form " + urlForm)
	}
	if at.login, rest, err = cutLogin(rest); err != nil {
		return location{}, err
	}
	rest, query, _ := strings.Cut(rest, "?")
	hosts, keyspace, _ := strings.Cut(rest, "/")
	if at.hosts, err = parseHosts(hosts); err != nil {
		return location{}, err
	}
	if at.keyspace, err = parseKeyspace(unescape(strings.TrimRight(keyspace, "/"))); err != nil {
		return location{}, fmt.Errorf("%w; the URL must have the form %s", err, urlForm)
	}
	if err := at.setParameters(query); err != nil {
		return location{}, err
	}
	return at, cmp.Or(at.login.check(), at.tls.check())
}

// cutLogin splits a URL without its scheme into the credentials and the rest. The password may
// contain any character, even unescaped.
func cutLogin(text string) (l login, rest string, err error) {
	end := len(text)
	if found := queryStart.FindStringIndex(text); found != nil {
		end = found[0]
	}
	i := strings.LastIndexByte(text[:end], '@')
	if i < 0 {
		return login{}, text, nil
	}
	user, password, _ := strings.Cut(text[:i], ":")
	if user == "" || strings.ContainsAny(user, "/?") {
		return login{}, "", errors.New("the URL has an @ that follows no user; write / ? and @ in a name or a parameter as %2F %3F and %40")
	}
	return login{user: unescape(user), password: unescape(password)}, text[i+1:], nil
}

// unescape decodes percent-encoding. If text contains an invalid escape, it is assumed not to be
// encoded and is returned unchanged.
func unescape(text string) string {
	if decoded, err := url.PathUnescape(text); err == nil {
		return decoded
	}
	return text
}

func parseHosts(list string) (all []address, err error) {
	for text := range strings.SplitSeq(unescape(list), ",") {
		text = strings.TrimSpace(text)
		if text == "" {
			continue
		}
		a, err := parseHost(text)
		if err != nil {
			return nil, fmt.Errorf("host %d of the URL %w; the URL must have the form %s", len(all)+1, err, urlForm)
		}
		all = append(all, a)
	}
	if len(all) == 0 {
		return nil, errors.New("the URL has no host; it must have the form " + urlForm)
	}
	return all, nil
}

func parseHost(text string) (address, error) {
	host, port, err := net.SplitHostPort(text)
	if err != nil {
		host, port = text, strconv.Itoa(defaultPort)
		if strings.HasPrefix(text, "[") && strings.HasSuffix(text, "]") {
			host = text[1 : len(text)-1]
		}
	}
	if ip, err := netip.ParseAddr(host); ip.Zone() != "" || err != nil && !hostName.MatchString(host) {
		return address{}, errors.New("is neither a name nor an IP address without a zone")
	}
	number, err := strconv.ParseUint(port, 10, 16)
	if err != nil || number == 0 {
		return address{}, errors.New("has a port that isn't a number from 1 to 65535")
	}
	return address{host, int(number)}, nil
}

// parseKeyspace validates a keyspace name and, as CQL does, converts it to lower case unless it is
// in double quotes.
func parseKeyspace(text string) (string, error) {
	name := strings.TrimSpace(text)
	quoted := len(name) >= 2 && name[0] == '"' && name[len(name)-1] == '"'
	if quoted {
		name = name[1 : len(name)-1]
	}
	switch {
	case name == "":
		return "", errors.New("the keyspace is missing")
	case !keyspaceName.MatchString(name):
		return "", errors.New("the name of the keyspace must have at most 48 letters, digits and underscores")
	case quoted:
		return name, nil
	}
	return strings.ToLower(name), nil
}

func (at *location) setParameters(query string) error {
	var seen []string
	for pair := range strings.SplitSeq(query, "&") {
		if pair == "" {
			continue
		}
		name, value, _ := strings.Cut(pair, "=")
		name = strings.ToLower(strings.TrimSpace(name))
		switch {
		case !slices.Contains(parameterNames, name):
			return errUnknownParameter(name, query)
		case slices.Contains(seen, name):
			return fmt.Errorf("the URL has the parameter %s twice; remove one", name)
		case value == "":
			return fmt.Errorf("the parameter %s of the URL has no value; add one, or remove the parameter", name)
		}
		seen = append(seen, name)
		if err := at.set(name, unescape(value)); err != nil {
			return fmt.Errorf("the parameter %s of the URL %w", name, err)
		}
	}
	return nil
}

func errUnknownParameter(name, query string) error {
	what := "an unknown parameter"
	if plainName.MatchString(name) && !strings.Contains(query, "@") { // before an @, the name may be a part of the password
		what = "the unknown parameter " + name
	}
	return fmt.Errorf("the URL has %s; the parameters are %s, and a password belongs before the hosts: %s", what, strings.Join(parameterNames, ", "), urlForm)
}

func (at *location) set(name, value string) (err error) {
	switch name {
	case "replication":
		if at.replication, err = strconv.Atoi(value); err != nil || at.replication < 1 || at.replication > 99 {
			return errors.New("must be a number from 1 to 99; choose 3, or 1 for development")
		}
	case "manual_schema":
		at.manualSchema, err = parseSwitch(value)
	case "password_file":
		at.login.passwordFile = value
	case "tls":
		at.tls.on, err = parseSwitch(value)
		at.tls.off = !at.tls.on
	case "tls_ca":
		at.tls.authorities = value
	case "tls_cert":
		at.tls.certificate = value
	case "tls_key":
		at.tls.key = value
	case "tls_server_name":
		at.tls.serverName = value
	}
	return err
}

func parseSwitch(value string) (bool, error) {
	switch strings.ToLower(value) {
	case "true", "1", "yes", "on":
		return true, nil
	case "false", "0", "no", "off":
		return false, nil
	}
	return false, errors.New("must be true or false")
}
