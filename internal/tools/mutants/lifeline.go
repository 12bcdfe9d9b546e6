package main

import "time"

const lifelineCore = "remote/internal/assoc/lifeline.go"

var (
	lifelineCoreTests      = check{"./remote/internal/assoc -run Lifeline", time.Minute}
	lifelineTransportTests = check{"./remote/transport -run Lifeline", time.Minute}
	lifelineShellTests     = check{"./remote -run Lifeline", time.Minute}
)

var lifeline = area{
	name:   "lifeline",
	checks: []check{lifelineCoreTests, lifelineTransportTests, lifelineShellTests},
	mutants: []mutant{{
		name: "any-end-is-proof", file: lifelineCore,
		old:    `if in.Orderly && l.phase == lifelineOpen {`,
		new:    `if l.phase == lifelineOpen {`,
		breaks: "a connection reset by a firewall causes a running process to be declared dead",
	}, {
		name: "proof-during-the-handshake", file: lifelineCore,
		old:    `if in.Orderly && l.phase == lifelineOpen {`,
		new:    `if in.Orderly {`,
		breaks: "a node that rejects a connection is declared dead",
	}, {
		name: "ignores-ports", file: "remote/conn.go",
		old:    `WithZone(""), a.Port())`,
		new:    `WithZone(""), 0)`,
		breaks: "when a proxy that preserves addresses exits, a running process is declared dead",
	}, {
		name: "ignores-the-acceptors-address", file: lifelineCore,
		old:    `case own != theirs:`,
		new:    `case own.Dialer != theirs.Dialer:`,
		breaks: "a proxy that preserves the dialer's address and port goes unnoticed",
	}, {
		name: "ignores-the-mark", file: "remote/transport/conn.go",
		old:    `if !isMarked(c.socket) {`,
		new:    `if false {`,
		breaks: "when a proxy that preserves addresses and ports exits, a running process is declared dead",
	}, {
		name: "dials-unknown-incarnations", file: lifelineCore,
		old:    `if support == Supported {`,
		new:    `if support == Supported || support == SupportUnknown {`,
		breaks: "a lifeline is dialed before a handshake has shown who runs at the address",
	}, {
		name: "closes-in-good-order", file: "remote/transport/conn.go",
		old:    `s.SetLinger(0)`,
		new:    `s.SetLinger(-1)`,
		breaks: "a process that closes a lifeline, for example for a revoked certificate, is declared dead",
	}, {
		name: "poll-swallows-the-reset", file: "remote/transport/conn.go",
		old:    `c.nonblocking.readError(); err != nil {`,
		new:    `c.nonblocking.readError(); err != nil && false {`,
		breaks: "a connection reset during a poll is mistaken for the exit of the process",
	}, {
		name: "close-notify-is-proof", file: "remote/transport/conn.go",
		old:    `c.err = errCloseNotify`,
		new:    `_ = errCloseNotify`,
		breaks: "a TLS close_notify alert is mistaken for the exit of the process",
	}, {
		name: "any-incarnation-answers", file: "remote/lifeline_conn.go",
		old:    `case who.UID != c.to.UID:`,
		new:    `case who.UID == 0:`,
		breaks: "the exit of one process is attributed to another incarnation at the same address",
	}, {
		name: "ignores-a-begun-notice", file: "remote/lifeline_conn.go",
		old:    `c.established && c.frames.Incomplete() != 0:`,
		new:    `c.established && false:`,
		breaks: "a truncated closing notice is treated as a close without notice",
	}},
}
