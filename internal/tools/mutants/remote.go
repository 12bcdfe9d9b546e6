package main

var remote = area{
	name:   "remote",
	checks: []check{protoTests, assocTests, remoteTests, remoteSim},
	mutants: []mutant{{
		name: "system-message-of-the-former-incarnation", file: "remote/internal/assoc/system.go",
		old:    `if uid != a.peer.UID || m.ToUID != 0 && m.ToUID != a.self.UID {`,
		new:    `if m.ToUID != 0 && m.ToUID != a.self.UID {`,
		breaks: "messages from a dead process move the window of the running one",
	}, {
		name: "system-message-for-the-former-incarnation", file: "remote/internal/assoc/system.go",
		old:    `if uid != a.peer.UID || m.ToUID != 0 && m.ToUID != a.self.UID {`,
		new:    `if uid != a.peer.UID {`,
		breaks: "a watch that was meant for the previous process is accepted",
	}, {
		name: "acknowledgement-of-the-former-incarnation", file: "remote/internal/assoc/system.go",
		old: `	if uid != a.peer.UID {
		return
	}
	if !missing {
`,
		new: `	if !missing {
`,
		breaks: "an acknowledgement from a dead process removes messages that the next one hasn't received",
	}, {
		name: "window-outlives-the-incarnation", file: "remote/internal/assoc/association.go",
		old:    `a.out, a.in, a.held, a.ackConn = outWindow{}, inWindow{}, nil, 0`,
		new:    `a.out, a.held, a.ackConn = outWindow{}, nil, 0`,
		breaks: "the first messages of a new process are taken for duplicates",
	}, {
		name: "quarantined-may-knock", file: "remote/internal/assoc/association.go",
		old:    `case a.peer.UID == 0 || a.peer.UID == from.UID:`,
		new:    `case a.peer.UID == 0 || a.peer.UID >= from.UID:`,
		breaks: "a hello from another incarnation is accepted without checking the address",
	}, {
		name: "knocker-is-not-answered", file: "remote/internal/assoc/lane.go",
		old:    "\ta.learn(now, peer)\n\ta.settle(now, peer.UID)\n\ta.opened",
		new:    "\ta.learn(now, peer)\n\ta.opened",
		breaks: "a waiting connection gets no answer after the address was checked",
	}, {
		name: "reconnects-without-a-pause", file: "remote/internal/assoc/lane.go",
		old:    "\tl.attempts++\n",
		new:    "",
		breaks: "an absent peer is dialed at the shortest interval forever",
	}, {
		name: "backoff-outlives-a-good-stream", file: "remote/internal/assoc/lane.go",
		old:    `parting: l.parting}`,
		new:    `parting: l.parting, attempts: l.attempts}`,
		breaks: "a stream that breaks after days is dialed again only after the longest pause",
	}, {
		name: "terminated-overtakes-the-last-message", file: "remote/internal/assoc/system.go",
		old:    `(at.Covers(&a.held[n].msg) || !now.Before(a.held[n].until)) {`,
		new:    `(at.Covers(&a.held[0].msg) || !now.Before(a.held[n].until)) {`,
		breaks: "the Terminated of an actor arrives before its last messages",
	}, {
		name: "echo-of-its-own-verdict", file: "remote/internal/assoc/lane.go",
		old: `		if a.isGone(r.UID) {
			a.coolDown(now, lane, actor.DropQuarantined) // it only answers our own verdict
			return
		}
`,
		new:    ``,
		breaks: "the peer's answer to a quarantine by this node is reported as a quarantine by the peer",
	}, {
		name: "silent-stream-stays", file: "remote/internal/assoc/deadline.go",
		old:    "\t\t{(*Association).signOfLifeAt, (*Association).checkSignOfLife},\n",
		new:    "",
		breaks: "a stream whose peer is gone is written to forever",
	}, {
		name: "half-open-connection-stays", file: "remote/internal/assoc/deadline.go",
		old:    "\t\t{(*Association).halfOpenAt, (*Association).replaceHalfOpen},\n",
		new:    "",
		breaks: "a connection that a firewall has forgotten is used until the kernel gives up",
	}, {
		name: "last-one-again", file: "remote/internal/assoc/window.go",
		old:    `case seq <= w.got:`,
		new:    `case seq < w.got:`,
		breaks: "a repeated system message is delivered twice",
	}, {
		name: "gap-is-skipped", file: "remote/internal/assoc/window.go",
		old:    `case seq > w.got+1:`,
		new:    `case seq > w.got+2:`,
		breaks: "a lost system message is skipped when the next one arrives",
	}, {
		name: "acknowledgement-from-the-future", file: "remote/internal/assoc/window.go",
		old: `	if seq >= w.next {
		return
	}
`,
		new:    ``,
		breaks: "an acknowledgement for messages that were never sent empties the window",
	}, {
		name: "half-of-the-window-after-a-reconnect", file: "remote/internal/assoc/window.go",
		old:    `return w.first(lim.Bytes)`,
		new:    `return w.first(lim.ResendSize)`,
		breaks: "after a reconnect, only the first of many unacknowledged messages are sent",
	}, {
		name: "bytes-of-the-window-are-not-returned", file: "remote/internal/assoc/window.go",
		old:    "\t\tw.bytes -= len(w.kept[n].frame)\n",
		new:    "",
		breaks: "after enough system messages the window counts as full, and the peer is quarantined",
	}, {
		name: "resends-at-one-pace", file: "remote/internal/assoc/window.go",
		old:    "\tw.resent++\n",
		new:    "",
		breaks: "unacknowledged messages are repeated at the shortest interval",
	}, {
		name: "gives-up-from-the-first-message-on", file: "remote/internal/assoc/window.go",
		old:    "\tw.resent, w.dueAt, w.movedAt = 0, now.Add(lim.Resend.Min), now\n}\n\n",
		new:    "\tw.resent, w.dueAt = 0, now.Add(lim.Resend.Min)\n}\n\n",
		breaks: "a peer that acknowledges messages is quarantined because the window hasn't been empty for long",
	}, {
		name: "message-for-the-former-incarnation", file: "remote/delivery.go",
		old:    `if e.TargetUID != 0 && e.TargetUID != r.self.UID {`,
		new:    `if e.TargetUID != 0 && r.self.UID == 0 {`,
		breaks: "a message for an actor of a dead process reaches the actor with the same name",
	}, {
		name: "table-of-another-version", file: "remote/indexes.go",
		old:    `if t == nil || t.names.Version != version {`,
		new:    `if t == nil {`,
		breaks: "a table is used that the peer hasn't adopted",
	}, {
		name: "sends-to-the-quarantined", file: "remote/link.go",
		old:    `if l.to.UID != 0 && known.isGone(l.to.UID) {`,
		new:    `if l.to.UID != 0 && l.to.UID != known.present.UID && known.isGone(l.to.UID) && known.present.UID != 0 {`,
		breaks: "messages to a quarantined incarnation wait instead of becoming dead letters",
	}, {
		name: "credit-of-the-former-stream", file: "remote/internal/queue/large.go",
		old:    `if l.stream == s && n > l.granted {`,
		new:    `if l.stream != nil && n > l.granted {`,
		checks: []check{queueTests, remoteTests},
		breaks: "a late credit of a closed stream sends parts for which the receiver has no room",
	}, {
		name: "watched-peer-is-forgotten", file: "remote/internal/assoc/disuse.go",
		old:    `a.suspect != 0 || a.watch.on || a.doubted || a.leaving != leaveNot {`,
		new:    `a.suspect != 0 || a.doubted || a.leaving != leaveNot {`,
		breaks: "a peer that is being watched, but otherwise silent, is forgotten",
	}, {
		name: "hello-for-another-address", file: "remote/internal/proto/handshake.go",
		old:    `case h.To != self.Addr:`,
		new:    `case h.To == "":`,
		breaks: "a node answers for an address that isn't its own",
	}, {
		name: "welcome-from-another-address", file: "remote/internal/proto/handshake.go",
		old:    `case w.From.Addr != addr:`,
		new:    `case w.From.Addr == "":`,
		breaks: "a peer that was dialed at one address and has another is accepted",
	}, {
		name: "features-of-either-end", file: "remote/internal/proto/identity.go",
		old:    `Features: own.Features & theirs.Features,`,
		new:    `Features: own.Features,`,
		breaks: "a node uses features that its peer doesn't have",
	}, {
		name: "old-connection-stays", file: "remote/accept.go",
		old:    `old.lane == i.lane && old.who.Addr == i.who.Addr && old.who.UID == i.who.UID {`,
		new:    `old.lane == i.lane && old.who.Addr == i.who.Addr && old.who.UID != i.who.UID {`,
		breaks: "two connections of one lane are read at once, and messages overtake each other",
	}, {
		name: "slow-reader-is-cut-off", file: "remote/peer.go",
		old:    `p.node.after(p.node.cfg.StreamTimeout, o.close)`,
		new:    `p.node.after(p.node.cfg.HandshakeTimeout, o.close)`,
		breaks: "messages that a slow node is still reading while it stops are lost",
	}, {
		name: "open-streams-are-not-settled", file: "remote/close.go",
		old:    "\t\t\tp.settle()\n",
		new:    "",
		breaks: "messages on connections that don't close in time are counted neither as lost nor as in doubt",
	}, {
		name: "silence-is-noted-once", file: "remote/internal/assoc/heartbeat.go",
		old:    `a.silence = silence{}`,
		new:    `a.silence.until = time.Time{}`,
		breaks: "a firewall that forgets connections for the second time cuts a node off",
	}, {
		name: "connections-with-messages-stay-half-open", file: "remote/internal/assoc/silence.go",
		old:    `l.phase == laneOpen && lane.CarriesMessages() {`,
		new:    `l.phase == laneOpen && !lane.CarriesMessages() {`,
		breaks: "after a firewall has forgotten all connections, user messages are lost for minutes",
	}, {
		name: "silence-of-the-former-incarnation", file: "remote/internal/assoc/silence.go",
		old:    `!open || uid != a.peer.UID {`,
		new:    `!open {`,
		breaks: "the silence of a dead process makes the connection of the next one look half-open",
	}, {
		name: "stuck-since-before-the-connection", file: "remote/internal/assoc/lane.go",
		old:    "\tif l.since.After(from) {\n\t\tfrom = l.since\n\t}\n",
		new:    "",
		breaks: "after an outage, each new control connection is given up before an acknowledgement can arrive on it",
	}, {
		name: "refusal-is-no-answer", file: "remote/internal/assoc/lane.go",
		old:    "\tif lane == proto.LaneProbe {\n\t\ta.doubted = false // the address has answered\n\t}\n",
		new:    "",
		breaks: "a node that hasn't been used for long, and is too busy to take a connection, is declared gone for good",
	}, {
		name: "position-outlives-the-incarnation", file: "remote/internal/proto/system.go",
		old:    `*p = Position{UID: uid}`,
		new:    `p.UID = uid`,
		breaks: "the Terminated of an actor of a restarted node arrives before the actor's last messages",
	}, {
		name: "senders-never-wait-again", file: "remote/internal/queue/waiters.go",
		old:    `w.gate, w.stalled = nil, false`,
		new:    `w.gate = nil`,
		checks: []check{queueTests, remoteTests},
		breaks: "after a node has once taken nothing for too long, a full queue to it refuses messages at once, although it reads again",
	}, {
		name: "terminated-overtakes-a-large-message", file: "remote/link.go",
		old:    "\t\tf.AfterLarge = l.peer.lanes[proto.LaneLarge].Position()\n",
		new:    "",
		breaks: "an actor that sends a large message and stops seems to have ended without sending it",
	}},
}
