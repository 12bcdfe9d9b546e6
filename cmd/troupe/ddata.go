package main

import (
	"net/url"

	"github.com/troupe-go/troupe/internal/ops/adminapi"
)

func ddataList(c *call, _ []string) error {
	return show(c, "/api/v1/ddata", func(all adminapi.DataList, t *table) {
		t.add("DATA", "REPLICAS", "READY")
		for _, d := range all.Data {
			t.add(d.Name, d.Replicas, yes(d.Ready))
		}
	})
}

func ddataKeys(c *call, args []string) error {
	prefix := append(args[1:], "")[0]
	return show(c, "/api/v1/ddata/"+url.PathEscape(args[0])+c.page("prefix", prefix), func(all adminapi.Keys, t *table) {
		t.add("KEY", "TYPE", "BYTES")
		for _, k := range all.Keys {
			t.add(k.Key, k.Type, k.Bytes)
		}
		t.addNext(all.Next)
	})
}

func ddataGet(c *call, args []string) error {
	return show(c, "/api/v1/ddata/"+url.PathEscape(args[0])+"/"+url.PathEscape(args[1]), func(v adminapi.Value, t *table) {
		t.add("type", v.Type)
		t.add("bytes", v.Bytes)
		if v.ValueError != "" {
			t.add("value", "unknown: "+v.ValueError)
		} else {
			t.add("value", string(v.Value))
		}
	})
}
