// Messages that were not delivered, and why.

import { get } from "../api.js";
import { h, table } from "../dom.js";
import { clock, count } from "../format.js";
import { entityLink, nodePicker, place } from "./parts.js";

export const title = "Dead letters";
export const every = 1;

const nodesMax = 24;

export async function load({ cluster, query, signal }) {
	const nodes = query.node ? [query.node] : cluster.nodes.slice(0, nodesMax);
	const silent = [];
	const answers = await Promise.all(nodes.map((node) => get("api/v1/dead-letters", { node, limit: query.node ? 1000 : 200 }, signal).catch((error) => {
		if (signal.aborted) throw error;
		silent.push(node);
		return { counts: {}, letters: [], skipped: 0 };
	})));
	const counts = {};
	for (const a of answers) for (const [reason, n] of Object.entries(a.counts)) counts[reason] = (counts[reason] ?? 0) + n;
	const letters = answers.flatMap((a, i) => a.letters.map((l) => ({ ...l, node: nodes[i] })));
	return { counts, silent, groups: group(letters), skipped: answers.reduce((sum, a) => sum + a.skipped, 0) };
}

// group merges dead letters with the same message type, recipient, reason and node into one row.
// All asks with the same description count as one recipient, because their rows would look alike.
function group(letters) {
	const groups = new Map();
	for (const l of letters.sort((a, b) => (a.time < b.time ? 1 : -1))) {
		const key = [l.reason, l.message, l.toDescription ?? l.to, l.node].join(" ");
		if (!groups.has(key)) groups.set(key, { ...l, key, times: 0 });
		groups.get(key).times++;
	}
	return [...groups.values()].slice(0, 200);
}

export function view({ counts, silent, groups, skipped }, context) {
	const reasons = Object.entries(counts).sort(([, a], [, b]) => b - a);
	return [
		h("div", { class: "head" }, h("h1", {}, "Dead letters"), nodePicker(context, "All nodes")),
		silent.length > 0 && h("p", { class: "notice" }, `${silent.join(", ")} ${silent.length === 1 ? "doesn't" : "don't"} answer.`),
		reasons.length === 0 ? h("p", {}, "Every message has reached its actor.") : [
			h("section", {}, h("h2", {}, "Since the start"), h("ul", { class: "reasons" }, reasons.map(([reason, n]) => h("li", { key: reason }, h("strong", {}, count(n)), " ", reason)))),
			h("section", {}, h("h2", {}, "Latest"), table("Latest dead letters", [
				{ head: "Last", cell: (l) => h("time", { datetime: l.time }, clock(l.time)) },
				{ head: "Times", class: "n", cell: (l) => count(l.times) },
				{ head: "Message", class: "first", cell: (l) => h("code", {}, l.message) },
				{ head: "To", class: "long", cell: (l) => l.toDescription ?? entityLink(l.to, place(l.to)) },
				{ head: "Reason", cell: (l) => l.reason },
				{ head: "Lost on", cell: (l) => h("code", {}, context.cluster.short(l.node)) },
			], groups, "Those of Troupe's own protocols are counted, but not listed."),
			skipped > 0 && h("p", { class: "soft" }, `${count(skipped)} more aren't listed, because there were too many in one second.`)),
		],
	];
}
