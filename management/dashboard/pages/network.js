// The traffic from each node to each other one.

import { getFromEach, nodesMax } from "../api.js";
import { h, mark, table } from "../dom.js";
import { bytes, count, rate } from "../format.js";
import { go } from "../route.js";
import { leftOut, missing } from "./parts.js";

export const title = "Network";
export const every = 3;

let last = new Map(); // "from to" → traffic counters at the previous refresh
let seen = 0;

export async function load({ cluster, signal }) {
	const members = cluster.nodes.slice(0, nodesMax);
	const { answers, unasked } = await getFromEach("api/v1/associations", {}, { cluster, query: {}, signal });
	const first = Date.now() - seen > 15000;
	const links = new Map(), time = (Date.now() - seen) / 1000;
	for (const { node, associations } of answers) {
		for (const a of associations) {
			const key = `${node} ${a.node}`, before = last.get(key);
			links.set(key, { ...a, speed: !first && before && before.uid === a.uid ? Math.max(0, a.sent - before.sent) / time : undefined, failing: before ? a.failed > before.failed || a.lost > before.lost : false });
		}
	}
	[last, seen] = [links, Date.now()];
	return { first, members, links, unasked };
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
