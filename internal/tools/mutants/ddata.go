package main

var ddata = area{
	name:   "ddata",
	checks: []check{crdtTests, ddataCore, ddataTests, dataSim},
	mutants: []mutant{{
		name: "prunes-with-traces-that-differ", file: "ddata/internal/core/prune.go",
		old:    `case c.census.trace != m.Trace:`,
		new:    `case false:`,
		breaks: "data is pruned while a change of a former node is still on its way",
	}, {
		name: "census-among-other-members", file: "ddata/internal/core/prune.go",
		old:    `if m.Members == c.memberSum() {`,
		new:    `{`,
		breaks: "a node that still accepts changes from a former node agrees to prune it",
	}, {
		name: "listens-to-former-nodes", file: "ddata/internal/core/core.go",
		old:    `slices.BinarySearchFunc(c.members, from, membership.Node.Compare); !ok {`,
		new:    `slices.BinarySearchFunc(c.members, from, membership.Node.Compare); false && !ok {`,
		breaks: "changes from a pruned node are still accepted",
	}, {
		name: "sums-up-what-others-miss", file: "ddata/internal/crdt/cell.go",
		old:    `x.value.Merge(count.ofPast(), p)`,
		new:    `x.value.Merge(Counter{past: count.past}, p)`,
		breaks: "when two counters under one key are pruned, each loses what only the other knows",
	}, {
		name: "pruned-changes-are-new", file: "ddata/internal/crdt/context.go",
		old:    `return c.lists(dot) || p.has(c.past, dot.Replica)`,
		new:    `return c.lists(dot)`,
		breaks: "a value that a former node had added and others have removed comes back",
	}, {
		name: "answers-before-it-is-stored", file: "ddata/internal/core/disk.go",
		old:    `if n := c.version(i.Key); !c.isStored(i.Key, n) {`,
		new:    `if n := c.version(i.Key); false && !c.isStored(i.Key, n) {`,
		breaks: "a majority acknowledges a change that is on the disk of only one node",
	}, {
		name: "ends-before-it-is-stored", file: "ddata/internal/core/operation.go",
		old:    `if c.isStored(o.key, o.version) {`,
		new:    `if o.version > 0 || c.isStored(o.key, o.version) {`,
		breaks: "an update returns before this node has stored it",
	}, {
		name: "replaces-what-it-has-not-merged", file: "ddata/internal/core/disk.go",
		old:    `		err = c.loadRecord(now, r, out)`,
		new:    `		d.records[r.Key] = stored{r.Revision, 0}`,
		breaks: "if two nodes share a store, one overwrites the changes of the other",
	}, {
		name: "a-majority-of-one", file: "ddata/internal/core/operation.go",
		old:    `case all == 0 && !o.level.Local(): // this node doesn't know the others yet`,
		new:    `case all == 0 && !o.level.Local() && len(c.members) > 1:`,
		breaks: "a node that has just started considers itself the whole cluster",
	}, {
		name: "reads-before-it-has-the-data", file: "ddata/internal/core/core.go",
		old: `		if !c.pulled {
			return // the other node will ask again
		}
`,
		new:    ``,
		breaks: "a node that has just joined, and has no data yet, counts for a majority read",
	}, {
		name: "a-read-that-is-not-repaired", file: "ddata/internal/core/operation.go",
		old:    `if !o.writing && c.disagree(o) {`,
		new:    `if false {`,
		breaks: "a read returns a value that the next read doesn't",
	}, {
		name: "a-read-returns-what-only-it-has", file: "ddata/key.go",
		old:    `if core.Level(level).Local() || err != nil {`,
		new:    `if true {`,
		breaks: "a read returns a change that was made on its node meanwhile, and the next read misses it",
	}, {
		name: "acknowledges-what-it-refuses", file: "ddata/internal/core/operation.go",
		old:    `case at >= 0:`,
		new:    `case false:`,
		breaks: "an update of a key that another node uses for another type seems to succeed",
	}, {
		name: "others-wait-for-the-disk", file: "ddata/internal/core/core.go",
		old:    `c.durable(i.Key) != c.durable(items[from].Key)`,
		new:    `false`,
		breaks: "updates of keys that aren't durable wait until other nodes have stored those that are",
	}, {
		name: "new-nodes-miss-changes", file: "ddata/internal/core/core.go",
		old:    `slices.Concat(m.Weak, m.Joining)`,
		new:    `slices.Clone(m.Weak)`,
		breaks: "a node that is up, but which others still see joining, misses their changes for seconds",
	}, {
		name: "takes-expired-keys", file: "ddata/internal/core/core.go",
		old:    `if l != nil && !own && l.refuses(i.Value, now) {`,
		new:    `if false && l.refuses(i.Value, now) {`,
		breaks: "nodes send each other keys that they have forgotten",
	}, {
		name: "a-zone-prunes-alone", file: "ddata/internal/core/prune.go",
		old: `		if n != c.cfg.Self {
			c.census.silent`,
		new: `		if n != c.cfg.Self && !c.abroad.has(n) {
			c.census.silent`,
		breaks: "zones add up what different former nodes have left, and lose some of it when they merge",
	}, {
		name: "removal-after-another-change", file: "ddata/internal/crdt/keyed.go",
		old:    `if k.partial && !known {`,
		new:    `if k.partial && !known && len(theirs) > 0 {`,
		breaks: "an update that adds one element and then removes another doesn't remove it",
	}, {
		name: "changed-while-it-was-written", file: "ddata/internal/core/disk.go",
		old:    "\t\tif c.version(w.key) == w.version {\n\t\t\td.unsaved = d.unsaved.Delete(w.key)\n\t\t}\n",
		new:    "\t\td.unsaved = d.unsaved.Delete(w.key)\n",
		breaks: "a change that is made while the store writes an earlier one of the same key is never stored",
	}, {
		name: "votes-of-those-who-left", file: "ddata/internal/core/operation.go",
		old:    "\tfor _, peer := range o.answered() {\n\t\tif c.has(peer) {\n\t\t\thave++\n\t\t}\n\t}\n",
		new:    "\thave += len(o.answered())\n",
		breaks: "a write succeeds although the nodes that have acknowledged it were removed since, and no other one has it",
	}, {
		name: "alone-before-it-has-joined", file: "ddata/internal/core/core.go",
		old:    `if c.up && len(c.peers) == 0 {`,
		new:    `if len(c.peers) == 0 {`,
		breaks: "a node that doesn't know the others yet takes itself for the first one, and answers before it has their data",
	}},
}
