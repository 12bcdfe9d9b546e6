package main

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTroupesWorkloadsWithoutADatabaseRun(t *testing.T) {
	for _, w := range workloads() {
		if w.isStored() {
			continue
		}
		t.Run(w.id, func(t *testing.T) {
			t.Parallel()
			call := func(host string) error {
				return withNode(w, "caller", host, func(n *node) error { return n.operations(w.id, host)(10) })
			}
			if w.isLocal() {
				require.NoError(t, call(""))
			} else {
				require.NoError(t, withNode(w, "host", "", func(n *node) error { return call(n.Cluster().Self().Addr) }))
			}
		})
	}
}
