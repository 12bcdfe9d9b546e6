package main

var membership = area{
	name:   "membership",
	checks: []check{membershipTests, clusterTests, joiningSim, chaos},
	mutants: []mutant{{
		name: "promotes-who-has-not-seen", file: "cluster/membership/leader.go",
		old:    `if !admit || !v.Seen(m.Node) {`,
		new:    `if !admit {`,
		breaks: "the leader promotes a member that may already have another number from another leader",
	}, {
		name: "silent-node-is-overtaken", file: "cluster/membership/leader.go",
		old:    `if m.promised <= next {`,
		new:    `if m.promised <= next || true {`,
		breaks: "a node that was silent while it joined becomes Up as an older member than those that were Up before, and takes over their singletons",
	}, {
		name: "silent-node-holds-up-others", file: "cluster/membership/core.go",
		old:    `case !c.now.Before(c.silent.since.Add(silentMax)):`,
		new:    `case false:`,
		breaks: "a joining node that gets no gossip keeps all later ones from becoming Up",
	}, {
		name: "doubtful-number-is-given", file: "cluster/membership/numbers.go",
		old:    `out = claimDoubtful`,
		new:    `out = claimGood`,
		breaks: "the leader gives a number that a former leader may have given to another member",
	}, {
		name: "given-number-is-no-better-claim", file: "cluster/membership/numbers.go",
		old:    `append(out, o), taken || given`,
		new:    `append(out, o), taken || given && o.Status == Down`,
		breaks: "a promise of a number is kept although a member already has it",
	}, {
		name: "number-of-the-removed-is-free", file: "cluster/membership/numbers.go",
		old:    `promised: t.number}), taken || t.given`,
		new:    `promised: t.number}), taken`,
		breaks: "the number of a removed member is given again",
	}, {
		name: "vouched-by-one-who-does-not-work", file: "cluster/membership/numbers.go",
		old:    `ok && by.works() {`,
		new:    `ok && by.Status != Down {`,
		breaks: "the promise of a member that doesn't count for convergence blocks a number",
	}, {
		name: "promises-on-what-others-have-not-seen", file: "cluster/membership/numbers.go",
		old:    `ok && self.works() && v.Converged() {`,
		new:    `ok && self.works() {`,
		breaks: "a member promises a number in a view that hasn't converged",
	}, {
		name: "leader-up-while-closing-never-prepares", file: "cluster/membership/leader.go",
		old:    `if v.Closing { // became Up before it heard of the shutdown`,
		new:    `if v.Closing && m.Node != v.Self { // became Up before it heard of the shutdown`,
		breaks: "a leader that became Up while news of a shutdown spread never prepares for it",
	}, {
		name: "weakly-up-below-the-minimum", file: "cluster/membership/leader.go",
		old:    `|| v.Converged() || v.Closing || !quorum.met(v) {`,
		new:    `|| v.Converged() || v.Closing {`,
		breaks: "members start to work before the required minimum of members has joined",
	}, {
		name: "weakly-up-though-unreachable", file: "cluster/membership/leader.go",
		old:    `if m.Status == Joining && (m.Node == v.Self || v.reaches(i)) {`,
		new:    `if m.Status == Joining && (m.Node != v.Self || v.reaches(i)) {`,
		breaks: "a member that can't be reached becomes weakly up",
	}, {
		name: "newcomer-with-the-same-horizon-is-unknown", file: "cluster/membership/gossip.go",
		old:    `theirs.Horizon >= c.state.Horizon {`,
		new:    `theirs.Horizon > c.state.Horizon {`,
		breaks: "gossip from a member that joined through another node is refused although nothing was removed",
	}, {
		name: "exiting-member-admits-who-waited", file: "cluster/membership/join.go",
		old:    `c.ended || !c.mayAdmit() || c.state.Closing`,
		new:    `c.ended || c.state.Closing`,
		breaks: "the last member to leave admits nodes without an up-number, and two of them give themselves the same one",
	}, {
		name: "removed-member-comes-back-past-the-horizon", file: "cluster/membership/gossip.go",
		old:    `if theirs.has(from) && theirs.Horizon >= c.state.Horizon {`,
		new:    `if theirs.has(from) {`,
		breaks: "a removed member whose tombstone was cleared comes back through its own gossip",
	}, {
		name: "ignores-members-that-others-accuse", file: "cluster/membership/gossip.go",
		old:    `return c.state.reach.Status(c.me.Node, from) == Reachable`,
		new:    `return c.state.reach.Worst(from) == Reachable`,
		breaks: "two members that can talk ignore each other because a third considers one unreachable",
	}, {
		name: "late-farewell-of-one-who-is-down", file: "cluster/membership/gossip.go",
		old:    `ok && from.Status != Down {`,
		new:    `ok && from.Status != Removed {`,
		breaks: "the losing side of a partition removes members of the winning side",
	}, {
		name: "message-for-the-former-incarnation", file: "cluster/membership/gossip.go",
		old:    `if !c.joined() || to != c.me.Node || from == c.me.Node {`,
		new:    `if !c.joined() || to.Addr != c.me.Addr || from == c.me.Node {`,
		breaks: "messages for a dead process are accepted by the next one at its address",
	}, {
		name: "older-cluster-of-the-same-name", file: "cluster/membership/gossip.go",
		old:    `if created != c.state.Created {`,
		new:    `if created > c.state.Created {`,
		breaks: "messages from an older cluster with the same name are accepted",
	}, {
		name: "early-word-counts-for-any-value", file: "cluster/membership/gossip.go",
		old:    `if c.early.value == 0 || c.early.value != c.valueHash() {`,
		new:    `if c.early.value == 0 {`,
		breaks: "an early confirmation of one value counts for another value",
	}, {
		name: "early-word-of-two-values-in-one-pot", file: "cluster/membership/gossip.go",
		old:    `if c.early.value != m.Value {`,
		new:    `if c.early.value == 0 {`,
		breaks: "early confirmations of different values are counted together",
	}, {
		name: "leader-is-told-once-and-never-again", file: "cluster/membership/gossip.go",
		old:    `c.acked == leader.Node && c.ackHash == c.valueHash() {`,
		new:    `c.acked == leader.Node {`,
		breaks: "the leader learns that the first value was seen, and then has to wait for rounds of gossip",
	}, {
		name: "change-keeps-who-has-seen-the-old", file: "cluster/membership/state.go",
		old:    `s.seen = []Node{self}`,
		new:    `s = s.seenBy(self)`,
		breaks: "a member that had seen the state before a change counts as having seen the change",
	}, {
		name: "merge-adds-who-has-seen-the-older", file: "cluster/membership/state.go",
		old:    `out.seen = mergeSorted(seen, a.seen, compareNodes, keepFirst)`,
		new:    `out.seen = mergeSorted(mergeSorted(seen, b.seen, compareNodes, keepFirst), a.seen, compareNodes, keepFirst)`,
		breaks: "after a merge, a node that has only seen the older state counts as having seen the newer one",
	}, {
		name: "tombstone-at-the-horizon", file: "cluster/membership/state.go",
		old:    "at = max(at, s.Horizon+1)",
		new:    "at = max(at, s.Horizon)",
		breaks: "a tombstone from a slow clock is cleared at once, and the member comes back",
	}, {
		name: "merge-keeps-the-clock-of-the-removed", file: "cluster/membership/state.go",
		old:    `out.clock = a.clock.Merge(b.clock).Keep(out.has)`,
		new:    `out.clock = a.clock.Merge(b.clock)`,
		breaks: "the vector clock keeps an entry for every former member",
	}, {
		name: "first-of-an-address-though-it-is-down", file: "cluster/membership/state.go",
		old:    `(found.IsZero() || found.Status == Down) {`,
		new:    `found.IsZero() {`,
		breaks: "a request for an address reaches the dead incarnation instead of the running one",
	}, {
		name: "later-up-number-wins", file: "cluster/membership/member.go",
		old:    `(b.UpNumber != 0 && b.UpNumber < a.UpNumber) {`,
		new:    `b.UpNumber > a.UpNumber {`,
		breaks: "a member's number changes if a second leader gave it another one",
	}, {
		name: "promise-of-the-other-side", file: "cluster/membership/member.go",
		old:    `case a.promised < b.promised:`,
		new:    `case a.promised != b.promised:`,
		breaks: "a promised number is lost in a merge with a state that doesn't have it",
	}, {
		name: "without-a-number-is-oldest", file: "cluster/membership/member.go",
		old:    `cmp.Compare(a.UpNumber-1, b.UpNumber-1)`,
		new:    `cmp.Compare(a.UpNumber, b.UpNumber)`,
		breaks: "members that were never Up are sorted before the oldest",
	}, {
		name: "terminated-may-be-reachable-again", file: "cluster/membership/reach.go",
		old:    `if ok && (r.records[i].Status == s || r.records[i].Status == Terminated) ||`,
		new:    `if ok && r.records[i].Status == s ||`,
		breaks: "a late heartbeat makes a terminated incarnation reachable",
	}, {
		name: "record-of-an-observer-that-is-gone", file: "cluster/membership/reach.go",
		old:    `if keep(rec.Observer) && keep(rec.Subject) {`,
		new:    `if keep(rec.Subject) {`,
		breaks: "accusations by members that are removed or down stay in the state",
	}, {
		name: "older-reachability-wins-a-tie", file: "cluster/membership/reach.go",
		old:    `if r.Version(rec.Observer) >= o.Version(rec.Observer) {`,
		new:    `if r.Version(rec.Observer)+1 >= o.Version(rec.Observer) {`,
		breaks: "a merge restores a record that its observer withdrew one version ago",
	}, {
		name: "second-change-of-a-node-does-not-count", file: "cluster/membership/vclock.go",
		old:    `entries[i].count++`,
		new:    `entries[i].count = max(entries[i].count, 1)`,
		breaks: "the vector clock is the same before and after a change",
	}, {
		name: "exiting-and-unreachable-blocks", file: "cluster/membership/view.go",
		old:    `if m.Status != Down && m.Status != Exiting && !v.done(m.Node) {`,
		new:    `if m.Status != Down && !v.done(m.Node) {`,
		breaks: "an exiting member that is cut off blocks all other changes",
	}, {
		name: "first-members-act-before-all-have-seen", file: "cluster/membership/view.go",
		old:    `must := m.works() || nobodyWorks && m.Status != Down && (m.Node == v.Self || v.reaches(i))`,
		new:    `must := m.works() || nobodyWorks && m.Node == v.Self && v.reaches(i)`,
		breaks: "before any member is Up, the leader acts on a state that only it has seen",
	}, {
		name: "accused-leader-stands-back", file: "cluster/membership/view.go",
		old:    `case m.Node != v.Self && !v.reaches(i):`,
		new:    `case !v.reaches(i):`,
		breaks: "a node that others accuse doesn't lead its own side",
	}, {
		name: "silence-about-strangers", file: "cluster/membership/core.go",
		old:    `if n != c.me.Node && c.state.has(n) {`,
		new:    `if n != c.me.Node {`,
		breaks: "a late verdict of the failure detector about a removed member stays in the state",
	}, {
		name: "verdict-of-one-who-is-down", file: "cluster/membership/core.go",
		old:    `if m, ok := c.state.Member(n); ok && m.Status != Down {`,
		new:    `if _, ok := c.state.Member(n); ok {`,
		breaks: "a member ends itself at the request of one that it considers dead",
	}, {
		name: "tombstones-cleared-before-all-have-seen", file: "cluster/membership/core.go",
		old:    `v.Converged() && c.state.seenByAll() {`,
		new:    `v.Converged() {`,
		breaks: "a tombstone is cleared before joining members have learned of the removal",
	}, {
		name: "zone-seems-alive", file: "cluster/membership/zonetable.go",
		old:    `sent.Add(-r.Silent), r)`,
		new:    `now, r)`,
		breaks: "nodes assure each other that a zone is alive of which none of them hears",
	}, {
		name: "second-cluster-replaces-a-zone", file: "cluster/membership/zonetable.go",
		old:    `(!alive || now.Sub(z.heard) < zoneLostAfter || r.State.IsZero())`,
		new:    `(!alive || r.State.IsZero())`,
		breaks: "a second cluster in another zone takes the place of the first, whose nodes are then refused for good",
	}, {
		name: "removed-in-another-zone-is-back", file: "cluster/membership/zonetable.go",
		old:    `func(t Tombstone) bool { return s.has(t.Node) }) ||`,
		new:    `func(t Tombstone) bool { return false }) ||`,
		breaks: "a member that was removed in another zone comes back for a moment",
	}, {
		name: "exit-starts-again", file: "cluster/membership/core.go",
		old:    `case self.Status == Exiting && c.exit == exitNone:`,
		new:    `case self.Status == Exiting:`,
		breaks: "every change while a node exits restarts its exit",
	}, {
		name: "joining-member-promises", file: "cluster/membership/numbers.go",
		old:    `ok && self.works() && v.Converged() {`,
		new:    `ok && self.Status != Down && v.Converged() {`,
		breaks: "members that aren't Up promise numbers",
	}, {
		name: "old-incarnation-is-only-unreachable", file: "cluster/membership/state.go",
		old:    `s.reach.Change(by, n, Terminated)`,
		new:    `s.reach.Change(by, n, Unreachable)`,
		breaks: "a replaced incarnation can become reachable again",
	}, {
		name: "admits-who-gave-up", file: "cluster/membership/join.go",
		old:    `case c.now.After(p.until) || c.ended ||`,
		new:    `case c.ended ||`,
		breaks: "a node that asked to join long ago, and may be dead, is admitted when its address is free",
	}, {
		name: "admits-the-removed", file: "cluster/membership/join.go",
		old:    `c.state.Closing || c.state.Buried(p.join.From):`,
		new:    `c.state.Closing:`,
		breaks: "a pending join is granted although the incarnation was removed meanwhile",
	}, {
		name: "confirmation-of-one-who-does-not-exit", file: "cluster/membership/join.go",
		old:    `if member, _ := c.state.Member(m.From); member.Status == Exiting {`,
		new:    `if c.state.has(m.From) {`,
		breaks: "the leader stops waiting for a member that isn't exiting",
	}, {
		name: "waiting-node-says-it-is-in-no-cluster", file: "cluster/membership/seed.go",
		old:    `if m.Cluster == c.cfg.Cluster && c.seeding.phase != joinWaiting {`,
		new:    `if m.Cluster == c.cfg.Cluster {`,
		breaks: "a seed that a cluster is about to admit tells the first seed to form another cluster",
	}, {
		name: "old-word-of-idle-seeds-counts", file: "cluster/membership/seed.go",
		old:    `> 3*c.cfg.AskEvery {`,
		new:    `> 3*c.cfg.SeedTimeout {`,
		breaks: "a cluster is formed although the seeds' answers are old",
	}, {
		name: "older-news-of-a-zone", file: "cluster/membership/zonetable.go",
		old:    `case ok && heard.Before(z.heard):`,
		new:    `case false:`,
		breaks: "a late answer makes a zone look silent for longer than it is",
	}, {
		name: "joining-node-speaks-for-its-zone", file: "cluster/membership/zonetable.go",
		old:    `return self.UpNumber > 0 && self.Status != Down`,
		new:    `return self.Status != Down`,
		breaks: "a node that is still joining tells other zones what little it knows of its own",
	}, {
		name: "zone-that-was-given-up-is-back", file: "cluster/membership/zonetable.go",
		old:    `(z.State.isForgotten() || r.State.isForgotten()):`,
		new:    `r.State.isForgotten():`,
		breaks: "a zone that was declared dead for good comes back through a node that hasn't heard of it",
	}, {
		name: "answer-for-the-former-incarnation", file: "cluster/membership/zonetable.go",
		old:    `if a.To != t.cfg.Self || !t.active()`,
		new:    `if !t.active()`,
		breaks: "an answer to a dead process counts from a question that the next one never asked",
	}, {
		name: "clean-leave-looks-like-a-crash", file: "cluster/membership/diff.go",
		old:    `!containsNode(was, m.Node) && !left(m) {`,
		new:    `!containsNode(was, m.Node) && (!left(m) || true) {`,
		breaks: "a node that leaves, and whose successor joins at once, is reported as unreachable",
	}, {
		name: "interrupted-wait-goes-on", file: "cluster/membership/seed.go",
		old:    "\t\tc.seeding.enough = time.Time{}\n",
		new:    "",
		breaks: "after a partition, the first seed forms a cluster at the first answer, before seeds that are in one can say so",
	}, {
		name: "removed-long-ago-and-never-told", file: "cluster/membership/gossip.go",
		old:    `c.state.clock.Count(e.node) < e.count`,
		new:    `c.state.clock.Count(e.node) <= e.count`,
		breaks: "a node that was cut off until its tombstone was cleared is ignored, and takes itself for a member forever",
	}, {
		name: "merged-value-under-the-name-of-the-received", file: "cluster/membership/gossip.go",
		old:    `if news && !tellAll {`,
		new:    `if news {`,
		breaks: "after two changes at the same time, the leader takes a member that has seen one of them for one that has seen both",
	}, {
		name: "restarted-again-and-not-invited", file: "cluster/membership/invite.go",
		old:    `case c.invited[i].node == n && c.now.Before(`,
		new:    `case c.now.Before(`,
		breaks: "a first seed that restarts twice within seconds isn't told of its cluster, and forms another",
	}, {
		name: "age-of-the-other-cluster", file: "cluster/membership/othercluster.go",
		old:    `c.now.UnixNano()-c.state.Created < int64(c.cfg.YieldFor)`,
		new:    `c.now.UnixNano()-created < int64(c.cfg.YieldFor)`,
		breaks: "a cluster that was formed by mistake a moment ago doesn't give way to one that is older than YieldFor",
	}, {
		name: "fresh-tombstones-go-with-the-old", file: "cluster/membership/core.go",
		old:    `horizon = c.now.UnixNano() - int64(c.cfg.TombstoneAfter)/2`,
		new:    `horizon = c.now.UnixNano()`,
		breaks: "when one tombstone is old, that of a member removed just now is cleared too, and late gossip brings the member back",
	}, {
		name: "waits-for-an-address-twice", file: "cluster/membership/join.go",
		old:    `return p.join.From.Addr == m.From.Addr })`,
		new:    `return p.join.From == m.From })`,
		breaks: "if a node restarts again while it waits for its address, the incarnation that has ended is admitted first",
	}, {
		name: "silent-zone-is-sought-at-its-former-oldest", file: "cluster/membership/zonetable.go",
		old:    `if z.Unreachable || len(who) == 0 {`,
		new:    `if len(who) == 0 {`,
		breaks: "a zone whose oldest members were replaced while it was cut off isn't found again",
	}},
}
