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

// EtcdCluster starts an etcd of some members without data. They elect a new leader within a second.
func EtcdCluster(t testing.TB, members int) (all []Member) {
	t.Helper()
	return etcdCluster(t, Program(t, "etcd", "etcd-server"), members)
}

func etcdCluster(t testing.TB, program string, members int) (all []Member) {
	t.Helper()
	addrs, names := freeAddrs(t, 2*members), []string{}
	for i := range members {
		names = append(names, fmt.Sprintf("m%d=http://%s", i, addrs[members+i]))
	}
	var servers []*server
	for i := range members {
		url, peer := "http://"+addrs[i], "http://"+addrs[members+i]
		s := serve(t, program, "--name", fmt.Sprint("m", i), "--data-dir", t.TempDir(), "--logger", "zap", "--log-level", "warn",
			"--heartbeat-interval", "50", "--election-timeout", "500", "--bcrypt-cost", "4",
			"--listen-client-urls", url, "--advertise-client-urls", url,
			"--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer, "--initial-cluster", strings.Join(names, ","))
		servers, all = append(servers, s), append(all, Member{url, s.kill})
	}
	for i, s := range servers {
		s.healthy(t, all[i].URL+"/health")
	}
	return all
}
