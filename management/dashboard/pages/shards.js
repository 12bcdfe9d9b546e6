// The page that shows which node hosts each shard, and how the shards move.

import { get, unless } from "../api.js";
import { h, mark, svg, table } from "../dom.js";
import { clock, count, plural, ranges, sentence, visibly } from "../format.js";
import { go, hrefOf } from "../route.js";
import { entityHref, entityPath } from "./parts.js";

export const title = "Shards";
export const every = 1;

// fresh returns the initial state that the page keeps for an entity type between refreshes.
const fresh = (type) => ({ type, homes: new Map(), slots: new Map(), moves: [], began: new Date() });
let memory = fresh("");
const movesMax = 100;
const highlighted = 6000; // how long a moved shard is highlighted, in ms

export async function load({ query, signal }) {
	// Troupe's own types come last, so that the page opens with one of the program's.
	const types = (await get("api/v1/shards", {}, signal)).types.toSorted((a, b) => !b.builtIn - !a.builtIn);
	const { type, builtIn } = (query.type ? types.find((t) => t.type === query.type) : types[0]) ?? {};
	if (!type) return { types };
	const [map, found] = await Promise.all([
		get("api/v1/shards/" + encodeURIComponent(type), {}, signal).catch(unless([503], (error) => ({ nodes: [], error: error.message }))),
		query.id && get(entityPath(type, query.id), { include: "place" }, signal).catch(unless([400, 404, 502, 503], (error) => ({ why: error.message }))),
	]);
	if (memory.type !== type) memory = fresh(type);
	if (map.nodes.length > 0) remember(map);
	return { types, type, builtIn, map, found };
}

// remember records each shard's current host, and detects the moves since the last refresh.
function remember(map) {
	const now = new Map();
	for (const host of map.nodes) {
		host.shards.forEach((shard, i) => now.set(shard, { node: host.node, why: host.why?.[i], backup: host.backups?.[i], entities: host.perShard?.[i] ?? memory.homes.get(shard)?.entities ?? 0 }));
	}
	for (const shard of memory.homes.keys()) if (!now.has(shard)) now.set(shard, { node: "", entities: 0 }); // the shard no longer has a host
	for (const [shard, home] of now) {
		const before = memory.homes.get(shard);
		home.from = before && before.node === home.node ? before.from : before?.node || before?.from;
		home.moved = before && before.node !== home.node ? Date.now() : before?.moved;
		if (before && home.node && before.node !== home.node) moved(shard, home.from, home.node);
	}
	memory.homes = now;
	place([...map.nodes.map((n) => n.node), ""]);
}

// moved records a shard's move. Simultaneous moves between the same two nodes share one entry.
function moved(shard, from, to) {
	const time = clock(Date.now());
	const same = memory.moves.find((m) => m.time === time && m.from === from && m.to === to);
	if (same) same.shards.push(shard);
	else memory.moves.unshift({ time, from, to, shards: [shard] });
	memory.moves.length = Math.min(memory.moves.length, movesMax);
}

// place assigns each shard a slot in its node's part of the diagram. Shards that haven't moved keep
// their slots, except that those in the last slots fill any gaps.
function place(nodes) {
	const slots = new Map(nodes.map((n) => [n, memory.slots.get(n) ?? []]));
	for (const [node, taken] of slots) {
		for (let i = 0; i < taken.length; i++) {
			while (i < taken.length && memory.homes.get(taken[i])?.node !== node) {
				const outermost = taken.pop();
				if (i < taken.length) taken[i] = outermost;
			}
		}
	}
	const placed = new Set([...slots.values()].flat());
	for (const [shard, { node }] of [...memory.homes].sort(([a], [b]) => a - b)) if (!placed.has(shard)) slots.get(node)?.push(shard);
	memory.slots = slots;
}

// isSilent reports whether a host of shards hasn't reported its entities.
const isSilent = (host) => host.shards.length > 0 && typeof host.entities !== "number";

const dotsMax = 800; // with more shards than this, each dot represents several

// dots groups each node's shards into the dots of the diagram, in slot order.
function dots(found) {
	const each = Math.ceil(memory.homes.size / dotsMax), all = new Map();
	for (const [node, shards] of memory.slots) {
		const own = [];
		for (let i = 0; i < shards.length; i += each) {
			const of = shards.slice(i, i + each), homes = of.map((s) => memory.homes.get(s));
			own.push({ of, entities: homes.reduce((sum, s) => sum + s.entities, 0), moved: !node || homes.some((s) => Date.now() - s.moved < highlighted), found: of.includes(found?.shard) });
		}
		all.set(node, own);
	}
	return { each, all };
}

// cells computes the positions of one node's dots, as angles from the middle of its arc and distances
// from the centre. The dots are as large as possible. They form rows along the arc, which are filled
// from the outermost row inwards, each starting at its middle.
function cells(arc, outer, most) {
	let size = outer * 0.168, rows = [], room = 0;
	while (room < most) {
		size *= 0.95;
		[rows, room] = [[], 0];
		for (let r = outer - size / 2 - 3; room < most && r > outer * 0.3; r -= size) {
			rows.push({ r, room: Math.floor((arc * r) / size) });
			room += rows.at(-1).room;
		}
	}
	const all = [];
	let left = most;
	for (const row of rows) { // fill the rows proportionally, so that the last isn't nearly empty
		const n = Math.min(row.room, Math.ceil((left * row.room) / room));
		[left, room] = [left - n, room - row.room];
		const own = Array.from({ length: n }, (_, i) => ({ angle: (i - (n - 1) / 2) * (arc / n), r: row.r }));
		all.push(...own.sort((a, b) => Math.abs(a.angle) - Math.abs(b.angle) || a.angle - b.angle));
	}
	return { size, all, inner: rows.at(-1).r - size / 2 - 3 };
}

// picture draws the nodes as arcs of a ring, with their shards as dots. Shards without a host are
// drawn in the centre.
function picture(map, cluster, found) {
	const hosting = map.nodes.filter((n) => n.shards.length > 0);
	const nodes = hosting.length ? hosting : map.nodes; // nodes without shards may be proxies
	const size = Math.min(560, innerWidth - 32), centre = size / 2, outer = centre - 20;
	const part = (2 * Math.PI) / nodes.length, arc = nodes.length > 1 ? part - Math.min(6 / outer, part * 0.15) : part - 0.01; // an arc whose ends coincide isn't drawn
	const { each, all } = dots(found);
	const grid = cells(arc, outer, Math.max(4, ...nodes.map((n) => all.get(n.node).length)));
	const largest = Math.max(1, ...[...all.values()].flat().map((d) => d.entities));
	const at = (angle, r) => `${(centre + r * Math.cos(angle)).toFixed(1)},${(centre + r * Math.sin(angle)).toFixed(1)}`;
	const middles = new Map(nodes.map((n, i) => [n.node, i * part - Math.PI / 2]));
	const silent = new Set(map.nodes.filter(isSilent).map((n) => n.node));
	const seeds = [...all].flatMap(([node, own]) => own.map((dot, i) => {
		const cell = node ? grid.all[i] : { angle: i * 2.39996, r: Math.min(grid.size, grid.inner / Math.sqrt(own.length + 1)) * Math.sqrt(i + 0.5) };
		const [x, y] = at((middles.get(node) ?? 0) + cell.angle, cell.r).split(",");
		const kind = ["seed", dot.entities === 0 && "empty", dot.moved && "moved", dot.found && "found"];
		return svg("circle", { key: dot.of[0], class: kind.filter(Boolean).join(" "), r: (grid.size * (0.16 + 0.28 * Math.sqrt(dot.entities / largest))).toFixed(1), style: { transform: `translate(${x}px, ${y}px)` } },
			svg("title", {}, `${each > 1 ? plural(dot.of.length, "shard") : `Shard ${dot.of[0]}`}, ${silent.has(node) ? "its host doesn't answer" : plural(dot.entities, "entity", "entities")}, ${node || "without a host"}`));
	}));
	seeds.sort((a, b) => a.key - b.key);
	const told = nodes.length > 12 ? plural(nodes.length, "node") : nodes.map((n) => `${n.node} ${plural(n.shards.length, "shard")}${cluster.unreachable.has(n.node) ? ", unreachable" : ""}`).join("; ");
	const waiting = all.get("").length > 0;
	return [
		svg("svg", { class: "ring", viewBox: `0 0 ${size} ${size}`, width: size, height: size, role: "img", "aria-label": `Shards by node: ${told}. The table below has the same` },
			svg("g", {}, nodes.map((n, i) => {
				const middle = middles.get(n.node), from = middle - arc / 2, to = middle + arc / 2, wide = arc > Math.PI ? 1 : 0;
				const lost = cluster.unreachable.has(n.node), below = Math.sin(middle) > 0.1;
				const half = Math.min(arc / 2, Math.PI / 2), r = outer + (below ? 15 : 6);
				const name = [cluster.short(n.node) + (lost ? " unreachable" : ""), cluster.short(n.node)].find((text) => text.length * 7.7 < 2 * half * outer);
				return svg("g", { key: n.node, class: lost ? "host lost" : "host" },
					svg("path", { d: `M${at(from, outer)}A${outer},${outer} 0 ${wide} 1 ${at(to, outer)}L${at(to, grid.inner)}A${grid.inner},${grid.inner} 0 ${wide} 0 ${at(from, grid.inner)}z` }, svg("title", {}, n.node)),
					svg("path", { id: `arc-${i}`, class: "way", d: below ? `M${at(middle + half, r)}A${r},${r} 0 0 0 ${at(middle - half, r)}` : `M${at(middle - half, r)}A${r},${r} 0 0 1 ${at(middle + half, r)}` }),
					name && svg("text", {}, svg("textPath", { href: `#arc-${i}`, startOffset: "50%" }, name)));
			})),
			!waiting && grid.inner > 44 && svg("g", { class: "sum" }, svg("text", { x: centre, y: centre + 2 }, count(memory.homes.size)), svg("text", { x: centre, y: centre + 20, class: "unit" }, memory.homes.size === 1 ? "shard" : "shards")),
			svg("g", {}, seeds)),
		h("p", { class: "soft" }, each > 1 ? `Each dot stands for up to ${plural(each, "shard")}.` : "Each dot is a shard.", " The more entities it has, the larger it is. Those that have just moved are coloured", waiting ? ", and those in the middle have no host." : "."),
	];
}

const listedMax = 100;
const groupsMax = 300;

// some formats the first listedMax sorted numbers, followed by the count of the remaining ones.
const some = (numbers) => ranges(numbers.slice(0, listedMax)) + (numbers.length > listedMax ? ` and ${count(numbers.length - listedMax)} more` : "");

function hosts(map, cluster) {
	return table("Hosts", [
		{ head: "Node", class: "first", cell: (n) => [h("code", {}, n.node), n.node === map.coordinator && h("span", { class: "tag" }, "coordinator"),
			cluster.unreachable.has(n.node) && h("span", { class: "tag" }, mark("warn"), " unreachable")] },
		{ head: "Shards", class: "n", cell: (n) => count(n.shards.length) },
		{ head: "Entities", class: "n", cell: (n) => count(n.entities) },
		{ head: "Which shards", class: "long", cell: (n) => some(n.shards) || "–" },
	], map.nodes.map((n) => ({ ...n, key: n.node })));
}

// grouped groups the shards by their host and by the text that describe returns for their home. It
// omits the shards without a text.
function grouped(describe) {
	const groups = new Map();
	for (const [shard, home] of memory.homes) {
		const text = describe(home);
		if (!text) continue;
		const key = `${home.node} ${text}`;
		if (!groups.has(key)) groups.set(key, { ...home, key, shards: [] });
		groups.get(key).shards.push(shard);
	}
	return [...groups.values()];
}

// whyNoCopy explains each status of a backup that has no holder.
const whyNoCopy = {
	pending: "the copy is on its way",
	"no other host": "the type has no other host",
	"mixed hosts": "a host runs the type without Backups",
	"hosts full": "no other host has enough free memory",
};

// backups lists the shards, grouped by host and holder. Shards without a copy come first.
function backups(cluster) {
	const groups = grouped(({ backup }) => backup && (backup.holder ?? backup.status)).sort((a, b) => !b.backup.holder - !a.backup.holder);
	if (groups.length === 0) return false;
	return h("section", {}, h("h2", {}, "Backups"), table("Backups", [
		{ head: "Node", class: "first", cell: (g) => h("code", {}, cluster.short(g.node)) },
		{ head: "Which shards", class: "long", cell: (g) => some(g.shards) },
		{ head: "Copy held by", class: "long", cell: ({ backup: { holder, status } }) =>
			holder ? h("code", {}, cluster.short(holder)) : [mark(status === "pending" ? "moving" : "warn"), ` nobody: ${whyNoCopy[status] ?? status}`] },
	], groups.slice(0, groupsMax)));
}

// reasons lists the shards, grouped by host and by the reason for their placement.
function reasons(cluster) {
	const groups = grouped((home) => home.why);
	if (groups.length === 0) return false;
	return h("section", {}, h("h2", {}, "Why shards are where they are"), table("Reasons", [
		{ head: "Node", class: "first", cell: (g) => h("code", {}, cluster.short(g.node)) },
		{ head: "Which shards", class: "long", cell: (g) => some(g.shards) },
		{ head: "Why", class: "long", cell: (g) => g.why },
	], groups.slice(0, groupsMax)));
}

function moves(cluster) {
	if (memory.moves.length === 0) return h("p", { class: "soft" }, `None since ${clock(memory.began)}, when you opened this page.`);
	return h("ol", { class: "events short" }, memory.moves.map((m) => h("li", { key: [m.time, m.from, m.to].join(" ") }, h("time", {}, m.time),
		h("span", {}, m.from === m.to ? "again on " : [h("code", {}, cluster.short(m.from ?? "?")), " → "], h("code", {}, cluster.short(m.to)), h("br"),
			plural(m.shards.length, "shard"), h("span", { class: "soft" }, " ", some(m.shards.sort((a, b) => a - b)))))));
}

function finder(type, { id }, found) {
	const submit = (event) => {
		event.preventDefault();
		go({ type, id: new FormData(event.target).get("id") });
	};
	return h("section", { key: "finder" }, h("h2", {}, h("label", { for: "id" }, "Find an entity")),
		h("form", { class: "row", onsubmit: submit }, h("input", { id: "id", name: "id", value: id, placeholder: "its id", autocomplete: "off", spellcheck: "false" }), h("button", {}, "Find")),
		found && h("p", { class: "id", role: "status" }, h("code", {}, visibly(id)), found.shard === undefined || found.shard < 0 ? `: ${found.why}`
			: [` belongs to shard ${found.shard}`, found.node && [" on ", h("code", {}, found.node)], `: ${found.why}. `, h("a", { href: entityHref({ type, id }) }, "Show the entity")]));
}

function summary(map, builtIn) {
	const homes = [...memory.homes.values()];
	const entities = map.nodes.reduce((sum, n) => sum + (n.entities ?? 0), 0), isPartial = map.nodes.some(isSilent);
	const homeless = memory.slots.get("").length, uncopied = homes.filter(({ backup }) => backup && !backup.holder).length;
	return h("p", { class: "soft" }, `${plural(homes.length, "shard")}, ${isPartial ? "at least " : ""}${plural(entities, "entity", "entities")}`,
		builtIn && " of Troupe's own", homeless > 0 && `, ${plural(homeless, "shard")} without a host`,
		uncopied > 0 && `, ${plural(uncopied, "shard")} without a copy`);
}

// unsettled says why the hosts are unknown or incomplete, and where to look.
const unsettled = (map) => h("p", { class: "notice id", role: "status" },
	map.error ? "The hosts of the shards are unknown, because the coordinator doesn't answer. " : "The coordinator is starting, so it may not know all shards yet. ",
	"It runs on the oldest member with the type's role, and moves when that member leaves or has been declared dead. Shards that have a host keep working meanwhile. If this lasts, look for a missing role or an unreachable member on ",
	h("a", { href: hrefOf("overview") }, "Overview"), ". ", map.error && h("span", { class: "soft" }, sentence(map.error)));

const typePicker = (types, chosen) => h("label", {}, "Type ", h("select", { onchange: (e) => go({ type: e.target.value, id: undefined }) },
	types.map((t) => h("option", { value: t.type, selected: t.type === chosen }, t.builtIn ? `${t.type} (Troupe's own)` : t.type)),
	!types.some((t) => t.type === chosen) && h("option", { value: chosen, selected: true }, chosen)));

export function view({ types, type, builtIn, map, found }, { cluster, query }) {
	if (!type) {
		return [
			h("div", { class: "head" }, h("h1", {}, "Shards"), types.length > 0 && typePicker(types, query.type)),
			h("p", { class: "notice" }, "This node hasn't started ", query.type ? ["the type ", h("code", {}, query.type)] : "any type of entities",
				". The dashboard of a member that hosts or uses a type shows its shards. ", h("a", { href: hrefOf("overview") }, "Overview"), " lists the types of all members."),
		];
	}
	const isKnown = map.nodes.length > 0;
	return [
		h("div", { class: "head" }, h("h1", { class: "id" }, type), isKnown && summary(map, builtIn), types.length > 1 && typePicker(types, type)),
		!map.active && unsettled(map),
		h("div", { class: "split" }, h("div", { class: "picture" }, isKnown ? picture(map, cluster, found) : map.active && h("p", {}, "No node hosts this type. Start one with the type's role.")),
			h("div", { class: "side" }, finder(type, query, found), isKnown && h("section", {}, h("h2", {}, "Moves"), moves(cluster)))),
		isKnown && [h("section", {}, h("h2", {}, "Hosts"), hosts(map, cluster)), backups(cluster), reasons(cluster)],
	];
}
