// The page that shows the busiest entities and shards, and recent slow turns.

import { get } from "../api.js";
import { h, table } from "../dom.js";
import { clock, count, rate } from "../format.js";
import { entityHref, entityLink, place } from "./parts.js";

export const title = "Busiest";
export const every = 4; // seconds between refreshes; the measurement takes another second

const nodesMax = 24;
const rowsMax = 10;
const opened = new Set(); // keys of the slow turns whose stacks are shown

export async function load({ cluster, signal }) {
	const errors = new Map();
	// ask queries up to nodesMax nodes and returns their responses. It records failures in errors.
	const ask = async (path) => (await Promise.all(cluster.nodes.slice(0, nodesMax).map((node) => get(path, { node }, signal).then((body) => ({ ...body, node }), (error) => {
		if (signal.aborted || error.status === 401) throw error;
		errors.set(node, error.message);
	})))).filter(Boolean);
	const [loads, turns] = await Promise.all([ask("api/v1/busiest"), ask("api/v1/slow-turns")]);
	const merged = (answers, name) => answers.flatMap((a) => a[name].map((row) => ({ ...row, node: a.node })));
	const busiest = (name) => merged(loads, name).sort((a, b) => b.perSecond + b.waiting - a.perSecond - a.waiting).slice(0, rowsMax);
	return { errors, entities: busiest("entities"), shards: busiest("shards"), turns: merged(turns, "slowTurns").sort((a, b) => Date.parse(b.time) - Date.parse(a.time)).slice(0, rowsMax) };
}

function loads(name, first, rows, cluster) {
	return h("section", {}, h("h2", {}, name), table(name, [
		first,
		{ head: "Type", cell: (l) => l.type },
		{ head: "Node", cell: (l) => h("code", {}, cluster.short(l.node)) },
		{ head: "Handled/s", class: "n", cell: (l) => rate(l.perSecond) },
		{ head: "Waiting", class: "n", cell: (l) => count(l.waiting) },
	], rows, "No entity has handled a message in the last second."));
}

function turn(t, { look }) {
	const key = t.time + t.actor;
	const toggle = () => {
		if (!opened.delete(key)) opened.add(key);
		look();
	};
	return h("li", { key }, h("time", { datetime: t.time }, clock(t.time)), h("div", { class: "said" },
		entityLink(t.actor, place(t.actor)), h("span", { class: "soft" }, `noticed after ${t.for.replace(/(\.\d)\d+/, "$1")}`),
		t.stack && h("button", { type: "button", class: "link", onclick: toggle, "aria-expanded": String(opened.has(key)) }, "Stack"),
		t.stack && opened.has(key) && h("pre", { tabindex: "0", "aria-label": "Stack" }, t.stack)));
}

let revealed; // key of the latest slow turn whose stack was expanded automatically

export function view({ errors, entities, shards, turns }, context) {
	const { cluster } = context, latest = turns.find((t) => t.stack);
	if (latest && revealed !== latest.time + latest.actor) opened.add((revealed = latest.time + latest.actor));
	return [
		h("h1", {}, "Busiest"),
		[...errors].map(([node, text]) => h("p", { class: "notice", key: node }, h("code", {}, node), " is missing: ", text)),
		h("div", { class: "pair" },
			loads("Entities", { head: "Entity", class: "first id", cell: (l) => h("a", { href: entityHref(l) }, h("code", {}, l.id)) }, entities, cluster),
			loads("Shards", { head: "Shard", class: "first", cell: (l) => `${l.shard}` }, shards, cluster)),
		h("section", {}, h("h2", {}, "Slow turns"),
			turns.length ? h("ol", { class: "events turns" }, turns.map((t) => turn(t, context))) : h("p", { class: "soft" }, "No handler has taken too long for a message.")),
	];
}
