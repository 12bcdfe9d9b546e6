package adminapi

import "slices"

// Reason explains one reason for dead letters to an operator.
type Reason struct {
	Name    string `json:"name"`    // the text of the actor.DropReason
	Meaning string `json:"meaning"` // what has happened
	Advice  string `json:"advice"`  // whether to act, and how
}

// Reasons is the list of all reasons for dead letters.
type Reasons struct {
	Reasons []Reason `json:"reasons"`
}

// ReasonNamed returns the explanation of a reason. A node of a newer release may report a reason that
// isn't known here; the result then says so.
func ReasonNamed(name string) Reason {
	if i := slices.IndexFunc(AllReasons, func(r Reason) bool { return r.Name == name }); i >= 0 {
		return AllReasons[i]
	}
	return Reason{name, "This release doesn't know the reason.", "Use the command of the node's release."}
}

// AllReasons is the only source of the explanations that the dashboard, the command "troupe deadletters"
// and the manual show. A test of package management compares it with the reasons and with the manual.
var AllReasons = []Reason{
	{"actor stopped", "The receiver had stopped, or has never existed.",
		"A few are normal when actors or nodes stop. If the count keeps rising, the program uses an outdated ref or a wrong path."},
	{"mailbox full", "The receiver's mailbox has a limit, and was full.",
		"Act: slow down the senders, add receivers, or raise the limit in the program."},
	{"stash full", "The receiver had already set aside as many messages as it may.",
		"Act: find out what the receiver is waiting for."},
	{"nobody", "The message had no receiver, as with a reply to a message without a sender.",
		"Act if the message matters: the program must name a receiver, or ask instead of tell."},
	{"late reply", "A reply arrived after its ask had timed out, been cancelled or been answered.",
		"A few are harmless. Many mean that an actor is too slow for the timeout of its askers."},
	{"unreachable", "There was no connection to the receiver's node for remote.deliverBy, or an ask timed out while its receiver had no host.",
		"Normal for a short time after a node fails. Act if it continues: check that node and the network."},
	{"quarantined", "The other node had been declared dead or removed, so no messages are exchanged with it.",
		"Normal after a node fails or leaves. If that node still runs but hasn't joined again, restart it."},
	{"backpressure", "The connection to the receiver's node was full.",
		"Act: check that node and the network, or let the senders wait for replies."},
	{"not encodable", "The message couldn't be encoded, usually because its type isn't registered.",
		"Act: correct the program. The sender's log names the type."},
	{"not decodable", "The message arrived, but its type is unknown or different on the receiver's node.",
		"Act, unless an update is under way: register the same types on all nodes."},
	{"too large", "The message exceeds the size that a node or its type permits.",
		"Act: send smaller messages, or raise remote.largeMax on all nodes."},
	{"buffer full", "Too many messages were waiting for a shard, a singleton or a router that had no host or accepted none.",
		"Act: check that a node with the required role is up and reachable."},
	{"connection lost", "The connection broke before the other node had read the message. Most of these are counted, but not listed.",
		"Normal when a node fails. Act if it recurs: check the network."},
	{"refused", "The receiver's node has restarted, has declared the sender dead, is in another cluster, shares no protocol version, " +
		"or doesn't permit the message. Or the entity id is invalid.",
		"Normal just after a restart. Otherwise act: the logs of both nodes give the cause."},
	{"over budget", "The receiver's waiting messages already used their share of the node's memory.",
		"Act: find the actor with the most waiting messages, and slow down its senders or add memory."},
	{"no routee", "A router had no actor that could accept the message.",
		"Act: start a node with the router's role, or find out why its actors fail."},
	{"discarded", "The receiver had set the message aside, and then threw it away.",
		"The program does this on purpose, so usually nothing needs to be done."},
	{"overloaded", "The receiver couldn't have answered in time, or its node was low on memory.",
		"Short peaks are harmless if callers retry. Act if it continues: add nodes, or speed up the receiver."},
}
