package main

var codec = area{
	name:   "codec",
	checks: []check{codecTests, actorTests, remoteTests, remoteSim},
	mutants: []mutant{{
		name: "alias-of-somebody-else", file: "codec/registry.go",
		old: `	for _, name := range names {
		if other`,
		new: `	for _, name := range names[:1] {
		if other`,
		breaks: "an alias takes over the name of another type",
	}, {
		name: "reused-place-keeps-fields", file: "codec/register.go",
		old:    "\tvar zero T\n\t*p.value = zero\n",
		new:    "",
		breaks: "a message begins with the fields of the one decoded before it",
	}, {
		name: "place-of-a-failure-is-used-again", file: "codec/register.go",
		old: `		if err == nil {
			spots.Put(p)
		}
`,
		new: `		spots.Put(p)
`,
		breaks: "data of a malformed message leaks into a later one",
	}, {
		name: "dirty-place-of-a-connection", file: "codec/register.go",
		old: `		if p.dirty {
			p = newSpot[T]()
		}
`,
		new:    ``,
		breaks: "data of a malformed message leaks into the next one on the same connection",
	}, {
		name: "any-size-is-decoded", file: "codec/registry.go",
		old: `	if len(body) > t.sizeMax {
		return nil, t.tooLarge("decode", len(body))
	}
`,
		new:    ``,
		breaks: "the size limit of a type only applies when sending",
	}, {
		name: "encoding-is-no-part-of-the-fingerprint", file: "codec/registry.go",
		old:    `binary.BigEndian.AppendUint32([]byte{0}, t.id)`,
		new:    `binary.BigEndian.AppendUint32([]byte{0}, 0)`,
		breaks: "two nodes that encode a type differently consider themselves compatible",
	}, {
		name: "gone-alias-breaks-nothing", file: "codec/change.go",
		old:    `note("", true, "alias %s was removed`,
		new:    `note("", false, "alias %s was removed`,
		breaks: "a schema that has lost an old name passes as compatible",
	}, {
		name: "sentinel-is-one-off", file: "actor/wire_failure.go",
		checks: []check{actorTests, remoteTests, remoteSim},
		old:    `codes = append(codes, uint64(i+1))`,
		new:    `codes = append(codes, uint64(i))`,
		breaks: "an error from another node is taken for its neighbour in the list",
	}},
}
