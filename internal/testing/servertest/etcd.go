package servertest

import (
	"fmt"
	"strings"
	"testing"
)

// Member is a member of an etcd cluster.
type Member struct {
	// URL is where it serves clients.
	URL string
	// Kill ends it as kill -9 does.
	Kill func()
}

// Etcd starts an etcd of one member without data, and returns its URL.
func Etcd(t testing.TB) string {
	t.Helper()
	return EtcdCluster(t, 1)[0].URL
}

// EtcdWith is [Etcd] with more flags, such as a quota.
func EtcdWith(t testing.TB, flags ...string) string {
	t.Helper()
	return etcdCluster(t, Program(t, "etcd", "etcd-server"), 1, flags...)[0].URL
}

// EtcdTLS is [Etcd] with a second URL, at which etcd wants a client certificate. The files have
// etcd's self-signed certificate, which is also the authority of the clients, and its key.
func EtcdTLS(t testing.TB, certificate, key string) (plain, secure string) {
	t.Helper()
	secure = "https://" + freeAddrs(t, 1)[0]
	return EtcdWith(t, "--listen-client-urls", secure, "--client-cert-auth",
		"--cert-file", certificate, "--key-file", key, "--trusted-ca-file", certificate), secure
}

// EtcdCluster starts an etcd of some members without data. They elect a new leader within a second.
func EtcdCluster(t testing.TB, members int) (all []Member) {
	t.Helper()
	return etcdCluster(t, Program(t, "etcd", "etcd-server"), members)
}

func etcdCluster(t testing.TB, program string, members int, flags ...string) (all []Member) {
	t.Helper()
	addrs, names := freeAddrs(t, 2*members), []string{}
	for i := range members {
		names = append(names, fmt.Sprintf("m%d=http://%s", i, addrs[members+i]))
	}
	var servers []*server
	for i := range members {
		url, peer := "http://"+addrs[i], "http://"+addrs[members+i]
		listen, more := url, flags
		if len(more) >= 2 && more[0] == "--listen-client-urls" { // in addition to url
			listen, more = url+","+more[1], more[2:]
		}
		s := serve(t, program, append([]string{"--name", fmt.Sprint("m", i), "--data-dir", t.TempDir(), "--logger", "zap", "--log-level", "warn",
			"--heartbeat-interval", "50", "--election-timeout", "500", "--bcrypt-cost", "4",
			"--listen-client-urls", listen, "--advertise-client-urls", url,
			"--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer, "--initial-cluster", strings.Join(names, ",")}, more...)...)
		servers, all = append(servers, s), append(all, Member{url, s.kill})
	}
	for i, s := range servers {
		s.healthy(t, all[i].URL+"/health")
	}
	return all
}
