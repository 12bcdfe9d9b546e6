// The traffic from each node to each other one.

import { getFromEach, nodesMax } from "../api.js";
import { h, mark, table } from "../dom.js";
import { bytes, count, rate } from "../format.js";
import { go } from "../route.js";
import { leftOut, missing } from "./parts.js";

export const title = "Network";
export const every = 3;

const pause = 15000; // a gap of this many ms between samples resets the rates
let last = new Map(); // "from to" → traffic counters at the previous refresh, with their time of arrival

export async function load({ cluster, signal }) {
	const { answers, unasked } = await getFromEach("api/v1/associations", {}, { cluster, query: {}, signal });
	const links = new Map(answers.flatMap(({ node, associations, at }) => associations.map((a) => {
		const key = `${node} ${a.node}`;
		return [key, withRate(last.get(key), { ...a, at })];
	})));
	const first = ![...last.values()].some((link) => Date.now() - link.at <= pause) && links.size > 0;
	last = links;
	return { first, members: cluster.nodes.slice(0, nodesMax), links, unasked };
}

// withRate extends a link's counters with the changes since the sample before. It uses the times at which
// each node has answered, because a frozen member delays the end of a refresh by seconds.
function withRate(before, after) {
	const time = after.at - before?.at;
	if (!(time <= pause) || before.uid !== after.uid) return after;
	if (time < 900) return before; // too short for a rate
	return { ...after, speed: Math.max(0, after.sent - before.sent) / (time / 1000), failing: after.failed > before.failed || after.lost > before.lost };
}

const trouble = (link) => (link.failing ? "bad" : link.queuedBytes > 1 << 20 ? "warn" : "");

function cell(from, to, { links, unasked }, { query }) {
	const link = links.get(`${from} ${to}`);
	if (from === to) return h("td", { class: "self" });
	if (!link) return h("td", { class: "n soft" }, unasked.some((u) => u.node === from) ? "unknown" : "–");
	const chosen = query.from === from && query.to === to;
	return h("td", { class: "n" }, h("button", { type: "button", class: "quiet", "aria-pressed": String(chosen), onclick: () => go(chosen ? { from: undefined, to: undefined } : { from, to }),
		"aria-label": `${from} to ${to}: ${rate(link.speed)} messages a second${link.failing ? ", failing" : ""}` }, trouble(link) && mark(trouble(link)), " ", rate(link.speed)));
}

function detail(from, to, links) {
	const rows = [[from, to], [to, from]].map(([a, b]) => ({ key: a, a, b, ...links.get(`${a} ${b}`) }));
	const lost = (r) => (r.sent === undefined ? "–" : Object.entries(r.dropped ?? {}).map(([reason, n]) => `${count(n)} ${reason}`).join(", ") || "0");
	return h("section", {}, h("h2", {}, "Since they have known each other"), table("Both directions", [
		{ head: "From", class: "first", cell: (r) => [h("code", {}, r.a), " to ", h("code", {}, r.b)] },
		{ head: "Sent", class: "n", cell: (r) => count(r.sent) }, { head: "Bytes", class: "n", cell: (r) => bytes(r.sentBytes) },
		{ head: "Waiting", class: "n", cell: (r) => bytes(r.queuedBytes) }, { head: "Dropped", cell: lost },
		{ head: "Broken", class: "n", cell: (r) => count(r.lost) }, { head: "Failed attempts", class: "n", cell: (r) => count(r.failed) },
	], rows));
}

export function view(data, context) {
	const { cluster, query } = context;
	return [
		h("div", { class: "head" }, h("h1", {}, "Network"), h("p", { class: "soft" }, "Messages a second, from the node on the left to the one above")),
		missing(data.unasked), leftOut({ cluster, query: {} }),
		data.members.length < 2 ? h("p", {}, "There is only one member.") : h("div", { class: "scroll", tabindex: "0", role: "region", "aria-label": "Messages a second" }, h("table", { class: "plain matrix", "aria-label": "Traffic from each node to each other one" },
			h("thead", {}, h("tr", {}, h("td"), data.members.map((to) => h("th", { scope: "col", class: "n", title: to }, h("code", {}, cluster.short(to)))))),
			h("tbody", {}, data.members.map((from) => h("tr", { key: from }, h("th", { scope: "row", title: from }, h("code", {}, cluster.short(from))), data.members.map((to) => cell(from, to, data, context))))))),
		query.from && query.to && detail(query.from, query.to, data.links),
	];
}
