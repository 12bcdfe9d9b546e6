package main

import (
	"cmp"

	"github.com/troupe-go/troupe/internal/ops/adminapi"
)

func singletonList(c *call, _ []string) error {
	return show(c, "/api/v1/singletons", func(all adminapi.Singletons, t *table) {
		t.add("SINGLETON", "NODE", "ROLE", "EPOCH")
		for _, s := range all.Singletons {
			node := s.Node
			node = cmp.Or(node, "not found")
			t.add(s.Name, node, s.Role, s.Epoch)
		}
	})
}
