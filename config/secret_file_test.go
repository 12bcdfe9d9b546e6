package config

import (
	"strconv"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/remote"
	"github.com/troupe-go/troupe/testkit"
	"github.com/troupe-go/troupe/testkit/memnet"
)

// The cluster's secret may be random bytes, which can happen to look like a byte order mark. If a
// node decoded them as text, it couldn't join the nodes that already run with the same file.
func TestTheClustersSecretIsNotDecodedAsText(t *testing.T) {
	const random = "\x80\x00k\xff9\r\n\xc3(T2\xfem\x00Q7\xed\xa0\x80z"
	for title, c := range map[string]struct{ file, want string }{
		"invalid UTF-8":               {random, random},
		"the mark of UTF-16LE":        {"\xff\xfe" + random, "\xff\xfe" + random},
		"the mark of UTF-16BE":        {"\xfe\xff" + random, "\xfe\xff" + random},
		"the mark of UTF-8":           {"\xef\xbb\xbf" + random, "\xef\xbb\xbf" + random},
		"white space at the two ends": {"\t " + random + "\r\n", random},
	} {
		t.Run(title, func(t *testing.T) {
			file := write(t, "secret", c.file)
			configured := loaded(t, "cluster: {remote: {secrets: [{file: "+strconv.Quote(file)+"}]}}").Cluster.Remote.Secrets[0]
			requireSameSecret(t, testkit.Must(remote.NewSecret([]byte(c.want))), configured)
		})
	}
}

// requireSameSecret checks that a node with the secret got can ask a node that has want.
func requireSameSecret(t *testing.T, want, got remote.Secret) {
	synctest.Test(t, func(t *testing.T) {
		network := memnet.New()
		start := func(addr string, secret remote.Secret) *actor.System {
			sys := testkit.New(t)
			testkit.Must(remote.Start(sys, remote.Config{Listen: addr, Transport: network.Node(addr), Secrets: []remote.Secret{secret}}))
			return sys
		}
		echo := actor.Func(func(ctx *actor.Context) { ctx.Reply(ctx.Message()) })
		testkit.Must(start("a:1", want).Spawn("echo", func() actor.Actor { return echo }))
		_, err := actor.AskAs[string](t.Context(), start("b:1", got).RefAt("a:1", "/user/echo"), "hello")
		require.NoError(t, err)
	})
}
