// The page that shows the busiest entities and shards, the longest backlogs, and recent slow turns.

import { getFromEach } from "../api.js";
import { h, table } from "../dom.js";
import { clock, count, rate, readable } from "../format.js";
import { entityLink, leftOut, missing, none, refLink } from "./parts.js";

export const title = "Busiest";
export const every = 3; // seconds between refreshes; the measurement takes another second

const rowsMax = 10;
const opened = new Set(); // keys of the slow turns whose stacks are shown

export async function load(context) {
	const [loads, turns] = await Promise.all([getFromEach("api/v1/busiest", {}, context), getFromEach("api/v1/slow-turns", {}, context)]);
	// top merges the rows that pick finds in the nodes' answers, and returns those with the highest rank.
	const top = ({ answers }, pick, rank) => answers.flatMap((a) => pick(a).map((row) => ({ ...row, node: a.node }))).sort((a, b) => rank(b) - rank(a)).slice(0, rowsMax);
	const work = (l) => l.perSecond + l.waiting;
	return {
		unasked: [...new Map([...turns.unasked, ...loads.unasked].map((u) => [u.node, u])).values()],
		entities: top(loads, (a) => a.entities, work),
		shards: top(loads, (a) => a.shards, work),
		backlogs: top(loads, (a) => a.backlogs, (l) => l.waiting),
		turns: top(turns, (a) => a.slowTurns, (t) => Date.parse(t.time)),
	};
}

const entity = { head: "Entity", class: "first id", cell: (l) => entityLink(l.path, readable(l.path.slice(l.path.lastIndexOf("/") + 1))) };

function loads(name, first, rows, empty, cluster) {
	return h("section", {}, h("h2", {}, name), table(name, [
		first,
		{ head: "Type", cell: (l) => l.type },
		{ head: "Node", cell: (l) => h("code", {}, cluster.short(l.node)) },
		{ head: "Handled/s", class: "n", cell: (l) => rate(l.perSecond) },
		{ head: "Waiting", class: "n", cell: (l) => count(l.waiting) },
	], rows, empty));
}

function turn(t, { look }) {
	const key = t.time + t.actor;
	const toggle = () => {
		if (!opened.delete(key)) opened.add(key);
		look();
	};
	return h("li", { key }, h("time", { datetime: t.time }, clock(t.time)), h("div", { class: "said" },
		refLink(t.actor), t.message && h("span", {}, "handling ", h("code", {}, t.message)), h("span", { class: "soft" }, `noticed after ${t.for.replace(/(\.\d)\d+/, "$1")}`),
		t.stack && h("button", { type: "button", class: "link", onclick: toggle, "aria-expanded": String(opened.has(key)) }, "Stack"),
		t.stack && opened.has(key) && h("pre", { tabindex: "0", "aria-label": "Stack" }, t.stack)));
}

let revealed; // key of the latest slow turn whose stack was expanded automatically

export function view({ unasked, entities, shards, backlogs, turns }, context) {
	const { cluster } = context, latest = turns.find((t) => t.stack);
	if (latest && revealed !== latest.time + latest.actor) opened.add((revealed = latest.time + latest.actor));
	const idle = none("No entity has handled a message in the last second.", unasked);
	return [
		h("h1", {}, "Busiest"),
		missing(unasked), leftOut(context),
		loads("Most messages waiting", entity, backlogs, none("No message waits in the mailbox of an entity. Overview reports those that wait for a host.", unasked), cluster),
		h("div", { class: "pair" },
			loads("Busiest entities", entity, entities, idle, cluster),
			loads("Busiest shards", { head: "Shard", class: "first", cell: (l) => `${l.shard}` }, shards, idle, cluster)),
		h("section", {}, h("h2", {}, "Slow turns"),
			turns.length ? h("ol", { class: "events turns" }, turns.map((t) => turn(t, context))) : h("p", { class: "soft" }, none("No handler has taken too long for a message.", unasked))),
	];
}
