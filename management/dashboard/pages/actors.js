// The page that lists one node's actors, as a tree or sorted by a statistic, and inspects one of
// them.

import { get, unless } from "../api.js";
import { h, mark, stated, table } from "../dom.js";
import { count, plural, rate, readable, seconds } from "../format.js";
import { go } from "../route.js";
import { entityHref, entityOf, nodePicker, rowLink, withRefs } from "./parts.js";

export const title = "Actors";
export const every = 3;

// orders maps each sort order to its label and to the text shown for an empty list.
const orders = {
	"": ["Tree", "There are no actors."],
	waiting: ["Furthest behind", "No message is waiting."],
	oldest: ["Oldest message", "No message is waiting, or the node doesn't record their ages, which needs the setting system.messageAges (TROUPE_SYSTEM_MESSAGE_AGES=true)."],
	processed: ["Most messages", "No actor has handled a message."],
	restarts: ["Most restarts", "No actor was restarted."],
};
const ranked = { waiting: "waiting", oldest: "oldestSeconds", processed: "processed", restarts: "restarts" };
const step = 100; // children that are shown at first, and with each "more"
const stepMax = 1000;

let node = "";
let open = new Map(); // path of each expanded actor → number of children shown
let handled = new Map(); // path → message count at the last refresh, and when it last changed
let seen = 0; // time of the last refresh

let shown; // the actor whose details are shown

// reveal expands all ancestors of the actor at path.
function reveal(path = "") {
	for (let at = path.lastIndexOf("/"); at > 0; at = path.lastIndexOf("/", at - 1)) if (!open.has(path.slice(0, at))) open.set(path.slice(0, at), step);
}

export async function load({ cluster, query, signal }) {
	const at = { node: query.node ?? cluster.self };
	if (node !== at.node) [node, open, handled, seen, shown] = [at.node, new Map([["/user", step]]), new Map(), 0, undefined];
	if (query.path !== shown) reveal((shown = query.path));
	const first = seen === 0;
	const listing = query.sort ? get("api/v1/actors", { ...at, sort: query.sort, limit: 50 }, signal) : tree(at, signal);
	// The time is taken at once, because the inspection of a busy actor may take seconds.
	const [list, detail] = await Promise.all([listing.then((body) => ({ ...body, at: Date.now() })), query.path && inspect(query.path, at, signal)]);
	const rows = query.sort ? list.actors.filter((a) => a[ranked[query.sort]] > 0) : list.actors;
	speeds(rows, list.at);
	return { first, rows, total: list.total, detail };
}

// inspect fetches the details of the actor at path, or the reason why they are unavailable.
const inspect = (path, at, signal) => get("api/v1/actors/" + encodeURIComponent(path.slice(1)), at, signal).catch(unless([404, 504], (error) => ({ error: error.message })));

// tree fetches the visible part of the actor tree, with one request for each expanded actor.
async function tree(at, signal) {
	const roots = await get("api/v1/actors", { ...at, depth: 1 }, signal);
	const below = new Map(await Promise.all([...open].map(async ([path, limit]) => {
		const part = await get("api/v1/actors", { ...at, under: path, depth: 2, limit: Math.min(limit + 1, stepMax) }, signal);
		return [path, { actors: part.actors.slice(1), total: part.total - 1 }];
	})));
	const rows = [];
	const add = (actor) => {
		const part = below.get(actor.path);
		rows.push({ ...actor, open: part !== undefined });
		if (!part) return;
		part.actors.forEach(add);
		if (part.total > part.actors.length) rows.push({ path: actor.path + "/…", depth: actor.depth + 1, parent: actor.path, missing: part.total - part.actors.length });
	};
	roots.actors.forEach(add);
	return { actors: rows };
}

// speeds sets each row's speed to the actor's messages per second since the last refresh.
function speeds(rows, now) {
	const time = (now - seen) / 1000;
	for (const row of rows) {
		const before = handled.get(row.path);
		if (before && !row.missing) row.speed = Math.max(0, row.processed - before.processed) / time;
		row.since = row.speed === 0 && row.busy ? before.since : now;
		row.stalled = now - row.since >= 5000;
	}
	handled = new Map(rows.map((r) => [r.path, r]));
	seen = now;
}

function toggle(path, look) {
	if (!open.has(path)) open.set(path, step);
	else for (const p of [...open.keys()]) if (p === path || p.startsWith(path + "/")) open.delete(p);
	look();
}

// work returns a warning tag for a busy actor with queued messages. The tag reads "stuck" if the
// actor hasn't finished a message for five seconds, and "busy" otherwise.
const work = (row) => row.busy && row.waiting > 0 && h("span", { class: "tag" }, mark("warn"), row.stalled ? " stuck" : " busy");

// name renders the first cell of a row: the actor's name in the tree, or its full path in a sorted
// list.
function name(row, { query, look }) {
	const link = rowLink(readable(query.sort ? row.path : row.path.slice(row.path.lastIndexOf("/") + 1)), { path: row.path }, row.path === query.path);
	if (query.sort) return [link, work(row)];
	if (row.missing) {
		const more = () => { open.set(row.parent, open.get(row.parent) + step); look(); };
		return h("span", { class: "branch", style: { "--depth": row.depth } }, h("span", { class: "twig" }),
			open.get(row.parent) + 1 < stepMax ? h("button", { type: "button", class: "quiet", onclick: more }, `${count(row.missing)} more`) : h("span", { class: "soft" }, `${count(row.missing)} more: look at those that stand out`));
	}
	return h("span", { class: "branch", style: { "--depth": row.depth } },
		row.children ? h("button", { type: "button", class: "twig", onclick: () => toggle(row.path, look), "aria-expanded": String(row.open), "aria-label": `Children of ${readable(row.path)}` }, row.open ? "−" : "+") : h("span", { class: "twig" }),
		link, row.children > 0 && h("span", { class: "soft" }, count(row.children)), work(row));
}

function list(data, context) {
	const { sort } = context.query;
	const column = (narrow) => (narrow ? "n" : "n wide"); // phones hide "wide" columns, but keep the sort column
	return table("Actors", [
		{ head: "Actor", class: "first", cell: (row) => name(row, context) },
		{ head: "Waiting", class: "n", cell: (row) => (row.missing ? "" : count(row.waiting)) },
		{ head: "Oldest", class: column(sort === "oldest"), cell: (row) => (row.oldestSeconds > 0 ? seconds(row.oldestSeconds) : "") },
		{ head: "Handled", class: column(sort === "processed"), cell: (row) => (row.missing ? "" : count(row.processed)) },
		{ head: "Per second", class: column(!sort || sort === "waiting"), cell: (row) => (row.missing ? "" : rate(row.speed)) },
		{ head: "Restarts", class: column(sort === "restarts"), cell: (row) => (row.missing ? "" : count(row.restarts)) },
	], data.rows.map((row) => ({ ...row, key: row.path, class: row.path === context.query.path ? "chosen" : undefined })), orders[context.query.sort ?? ""][1], "plain");
}

function detail(actor, { query }) {
	const pair = (name, value) => [h("dt", {}, name), h("dd", {}, value)];
	const entity = entityOf(query.path);
	return h("aside", { class: "card", "aria-label": "One actor" },
		h("div", { class: "head" }, h("h2", {}, h("code", {}, readable(query.path))), h("button", { type: "button", class: "quiet", onclick: () => go({ path: undefined }) }, "Close")),
		entity && h("a", { href: entityHref(entity) }, "Show the entity, with its stored state"),
		actor.error ? h("p", {}, stated("warn", withRefs(actor.error))) : [
			h("dl", { class: "pairs" }, pair("Type", h("code", {}, actor.type || "restarting")), pair("Waiting", count(actor.waiting)), actor.oldestSeconds > 0 && pair("Oldest", seconds(actor.oldestSeconds)), pair("Handled", count(actor.processed)),
				pair("Restarts", count(actor.restarts)), pair("Stashed", count(actor.stashed)), pair("Timers", count(actor.timers)), pair("Watches", count(actor.watching)), pair("Watched by", count(actor.watchers))),
			actor.stateError && h("p", {}, stated("warn", actor.stateError)),
			actor.state !== undefined ? h("pre", { tabindex: "0", "aria-label": "State" }, JSON.stringify(actor.state, null, 2))
				: h("p", { class: "soft" }, "Its state shows here if it has a method ", h("code", {}, "Inspect"), "."),
		]);
}

export function view(data, context) {
	const { query } = context;
	return [
		h("div", { class: "head" }, h("h1", {}, "Actors"), nodePicker(context),
			h("label", {}, "Show ", h("select", { onchange: (e) => go({ sort: e.target.value }) }, Object.entries(orders).map(([value, [text]]) => h("option", { value, selected: value === (query.sort ?? "") }, text)))),
			query.sort && h("p", { class: "soft" }, `${count(data.rows.length)} of ${plural(data.total, "actor")}`)),
		h("div", { class: query.path ? "split detailed" : "" }, list(data, context), query.path && detail(data.detail, context)),
	];
}
