// The page that shows the backlog of durable messages and their stuck receivers.

import { get } from "../api.js";
import { h, stated, table } from "../dom.js";
import { count, plural, seconds } from "../format.js";
import { entityLink, missing, none } from "./parts.js";

export const title = "Outboxes";
export const every = 3;

export const load = ({ signal }) => get("api/v1/outboxes", {}, signal);

function state(o) {
	if (o.trouble) return ["bad", o.trouble];
	if (o.paused) return ["gone", "paused"];
	if (o.stuckReceivers > 0) return ["warn", plural(o.stuckReceivers, "stuck receiver")];
	return o.moving > 0 || o.lagSeconds > 0 ? ["moving", "delivering"] : ["good", "up to date"];
}

function stuckReceivers(outboxes, unasked) {
	const rows = outboxes.flatMap((o) => o.stuck.map((r) => ({ ...r, senders: o.senders, key: `${o.node} ${o.senders} ${r.receiver}` })));
	const all = outboxes.reduce((sum, o) => sum + o.stuckReceivers, 0);
	return h("section", {},
		h("div", { class: "head" }, h("h2", {}, "Stuck receivers"), all > rows.length && h("p", { class: "soft" }, `the oldest ${count(rows.length)} of ${count(all)}`)),
		table("Stuck receivers", [
			{ head: "Receiver", class: "first", cell: (r) => entityLink(r.receiver) },
			{ head: "Senders", cell: (r) => h("code", {}, r.senders) },
			{ head: "Cause", class: "long", cell: (r) => (r.cause ? stated("bad", r.cause) : stated("moving", "the receiver is slow, or is catching up")) },
			{ head: "Messages", class: "n", cell: (r) => count(r.messages) },
			{ head: "Oldest", class: "n", cell: (r) => seconds(r.ageSeconds) },
			{ head: "Failures", class: "n", cell: (r) => count(r.failures) },
		], rows, outboxes.some((o) => o.trouble) ? "Unknown: an outbox is failing, and the others report none." : none("No receiver is stuck.", unasked)),
		rows.length > 0 && h("p", { class: "soft" }, "The messages are retried until the receiver works. To list them, select the receiver, or run ", h("code", {}, "troupe outbox show TYPE/ID"), "."));
}

export function view({ outboxes, unasked }, { cluster }) {
	return [
		h("div", { class: "head" }, h("h1", {}, "Outboxes")),
		missing(unasked),
		table("Outboxes", [
			{ head: "Senders", class: "first", cell: (o) => h("code", {}, o.senders) },
			{ head: "Node", cell: (o) => h("code", {}, o.node ? cluster.short(o.node) : "–") },
			{ head: "State", class: "long", cell: (o) => stated(...state(o)) },
			{ head: "Moving", class: "n", cell: (o) => count(o.moving) },
			{ head: "Lag", class: "n", cell: (o) => seconds(o.lagSeconds) },
			{ head: "Stuck", class: "n", cell: (o) => count(o.stuckMessages) },
			{ head: "Stuck for", class: "n", cell: (o) => (o.stuckMessages > 0 ? seconds(o.stuckSeconds) : "–") },
			{ head: "Decided", class: "n", cell: (o) => count(o.decided) },
			{ head: "Dead letters", class: "n", cell: (o) => count(o.deadLetters) },
		], outboxes.map((o) => ({ ...o, key: `${o.node} ${o.senders}` })), none("No node has an outbox for durable messages.", unasked)),
		outboxes.length > 0 && stuckReceivers(outboxes, unasked),
	];
}
