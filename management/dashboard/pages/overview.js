// The start page, which summarises the cluster's health and lists its current problems.

import { get } from "../api.js";
import { h, line, mark, table } from "../dom.js";
import { bytes, capitalised, clock, count, latency, plural, rate } from "../format.js";
import { hrefOf } from "../route.js";
import { eventLine, none, projectionLag, projectionState, status, withRefs } from "./parts.js";

export const title = "Overview";
export const every = 2;

let last = new Map(); // each node's counters at the previous refresh, for computing rates
const samples = []; // history of cluster-wide totals, for the sparklines
const samplesMax = 90;
const pause = 15000; // a gap of this many ms between samples resets the rates and the sparklines

const projectionsMax = 5;
let lag = {}; // latest projection statuses, cached for the current visit to this page

// refreshLag fetches the projections' statuses in the background, one request at a time. A slow
// member or projection can delay the response, which must not hold up the rest of the page.
async function refreshLag(staying) {
	if (lag.staying !== staying) lag = { staying, projections: [], unasked: [] };
	const current = lag;
	if (current.isLoading) return;
	current.isLoading = true;
	const answer = await get("api/v1/projections", {}, staying).catch((error) => ({ projections: [], unasked: [], error: error.message }));
	Object.assign(current, { isLoading: false, error: undefined }, answer);
}

export async function load({ signal, staying }) {
	refreshLag(staying);
	const [nodes, events] = await Promise.all([get("api/v1/nodes", {}, signal), get("api/v1/events", { limit: 30 }, signal)]);
	if (samples.length && Date.now() - samples.at(-1).at > pause) [last, samples.length] = [new Map(), 0];
	const now = new Map();
	for (const n of nodes.nodes) if (n.figures) now.set(n.node, withRates(last.get(n.node), n.figures));
	separateBuiltIn([...now.values()]);
	last = now;
	sample([...now.values()]);
	return { first: samples.length === 1, nodes, now, events: events.events.filter((e) => !e.role).slice(0, 8) };
}

// separateBuiltIn splits each node's entities into the program's and those that Troupe runs for its
// own purposes.
function separateBuiltIn(nodes) {
	for (const n of nodes) {
		n.builtInEntities = sum(n.types?.filter((t) => t.builtIn) ?? [], "entities");
		n.programEntities = n.entities - n.builtInEntities;
	}
}

// withRates extends a node's latest figures with the changes per second since the sample before. An
// event can cause two refreshes in quick succession. The earlier rates then stay, because so short an
// interval would exaggerate a burst.
function withRates(before, after) {
	const time = before ? (Date.parse(after.time) - Date.parse(before.time)) / 1000 : 0;
	if (time <= 0 || after.sent < before.sent || after.deadLetters < before.deadLetters) return after; // no usable earlier sample, for example after a restart
	if (time < 0.9) return { ...before, findings: after.findings };
	const per = (name) => (after[name] - before[name]) / time;
	return { ...after, sentRate: per("sent"), receivedRate: per("received"), lettersRate: per("deadLetters"), types: after.types?.map((t) => typeRates(before.types?.find((b) => b.type === t.type), t, time)) };
}

// typeRates extends an entity type's latest statistics with the rates and ask latencies for the
// interval between two samples.
function typeRates(before, after, time) {
	if (!before) return after;
	const per = (name) => (after[name] - before[name]) / time;
	const earlier = new Map(before.latency.map((b) => [b.upToSeconds, b.asks]));
	const latencies = after.latency.map((b) => [b.upToSeconds || Infinity, b.asks - (earlier.get(b.upToSeconds) ?? 0)]);
	return { ...after, deliveredRate: per("delivered"), failedRate: per("failed"), asksFailedRate: per("asksFailed"), latencies };
}

const sum = (all, name) => all.reduce((total, n) => total + (n[name] ?? 0), 0);

function sample(all) {
	samples.push({
		at: Date.now(), entities: sum(all, "programEntities"), builtIn: sum(all, "builtInEntities"),
		messages: sum(all, "receivedRate"), letters: sum(all, "lettersRate"),
		heap: sum(all, "heapBytes"), queued: sum(all, "queuedBytes"), lettersTotal: sum(all, "deadLetters"),
	});
	if (samples.length > samplesMax) samples.shift();
}

// conditions returns the problems that need attention: critical ones first, and current faults before
// settings. A problem that several nodes report is listed once.
function conditions({ nodes, now }, cluster) {
	const all = new Map();
	const add = (node, c) => {
		const key = c.rule + c.problem, known = all.get(key) ?? { ...c, key, nodes: [] };
		if (node) known.nodes.push(node);
		if (c.since < known.since) known.since = c.since;
		all.set(key, known);
	};
	for (const [node, by] of cluster.unreachable) {
		add("", { rule: "unreachable", critical: true, cure: "restart it, or look at the network", problem: `${node} can't be reached by ${by.length === cluster.members.length - 1 ? "any other member" : by.join(", ")}` });
	}
	for (const m of cluster.members) if (m.status === "Down") add("", { rule: "down", critical: true, problem: `${m.address} was declared dead and is being removed` });
	for (const n of nodes.nodes) {
		if (n.error && !cluster.unreachable.has(n.node)) add("", { rule: "not-examined", problem: `${n.node} was not examined`, cure: n.error });
		for (const f of n.figures?.findings ?? []) {
			if (f.rule !== "unreachable" || cluster.unreachable.size === 0) add(n.node, f);
		}
	}
	const lost = sum([...now.values()], "lettersRate");
	for (const [node, { lettersRate }] of lost >= 1 ? now : []) {
		if (lettersRate > 0) add(node, { rule: "dead-letters", problem: `${rate(lost)} messages a second are lost`, cure: h("a", { href: "#letters" }, "Dead letters says why") });
	}
	if (nodes.next) add("", { rule: "not-examined", problem: `only ${count(nodes.next)} of ${plural(nodes.total, "member")} were examined`, cure: "troupe doctor asks all" });
	if (!cluster.leader && cluster.members.length) add("", { rule: "no-leader", problem: "there is no leader: members can't join or leave" });
	const rank = (c) => (c.critical ? 0 : 2) + (c.setting ? 1 : 0);
	return [...all.values()].sort((a, b) => rank(a) - rank(b));
}

// membership returns an icon kind and a one-line summary of the members' statuses.
function membership(cluster) {
	const up = cluster.members.filter((m) => m.status === "Up" && !cluster.unreachable.has(m.address)).length;
	if (cluster.members.length === 0) return ["bad", "This node is in no cluster"];
	if (cluster.unreachable.size) return ["bad", `${plural(cluster.unreachable.size, "member")} can't be reached, ${count(up)} up`];
	return up < cluster.members.length ? ["moving", `${count(up)} of ${plural(cluster.members.length, "member")} up`] : ["good", `${plural(up, "member")} up, all reachable`];
}

// whereOf names the nodes that report a condition.
const whereOf = ({ nodes }, cluster) => (nodes.length > 1 && nodes.length === cluster.members.length ? "all members" : nodes.length > 3 ? plural(nodes.length, "member") : nodes.join(", "));

// headline renders a short form of the most severe problem, or the membership summary if there is
// none.
function headline(all, cluster) {
	const [sign, members] = membership(cluster), worst = all[0];
	if (!worst) return h("header", {}, h("h1", { class: "state" }, mark(sign), h("span", {}, members)));
	const critical = all.filter((c) => c.critical).length;
	const counts = [critical > 0 && `${count(critical)} critical`, all.length > critical && plural(all.length - critical, "warning")].filter(Boolean).join(", ");
	return h("header", {},
		h("h1", { class: worst.critical ? "state bad" : "state" }, mark(worst.critical ? "bad" : "warn"), h("span", {}, capitalised(worst.problem.split(": ")[0]))),
		h("p", { class: "soft" }, [worst.nodes.length > 0 && `On ${whereOf(worst, cluster)}`, members, counts].filter(Boolean).join(" · ")));
}

function condition(c, cluster) {
	return h("li", { key: c.key, class: c.critical ? "state critical" : "state" }, mark(c.critical ? "bad" : "warn"),
		h("div", {},
			h("p", {}, c.critical && h("strong", {}, "Critical: "), withRefs(capitalised(c.problem))),
			h("p", { class: "soft" }, [c.rule, whereOf(c, cluster), c.since && !c.setting && `since ${clock(c.since)}`].filter(Boolean).join(" · "), c.cure && [" → ", c.cure])));
}

// typeTotals adds up the rates and latencies of each entity type over all nodes.
function typeTotals(now) {
	const all = new Map();
	for (const t of [...now.values()].flatMap((n) => n.types ?? [])) {
		const total = all.get(t.type) ?? { key: t.type, builtIn: t.builtIn, entities: 0, latencies: new Map() };
		total.entities += t.entities;
		for (const name of ["deliveredRate", "failedRate", "asksFailedRate"]) if (t[name] !== undefined) total[name] = (total[name] ?? 0) + t[name];
		for (const [bound, n] of t.latencies ?? []) total.latencies.set(bound, (total.latencies.get(bound) ?? 0) + n);
		all.set(t.type, total);
	}
	return [...all.values()];
}

// quantile returns the upper bound of the latency bucket that contains the quantile share (0 to 1).
function quantile(latencies, share) {
	let left = share * [...latencies.values()].reduce((a, b) => a + b, 0);
	return [...latencies].sort(([a], [b]) => a - b).find(([, n]) => n > 0 && (left -= n) <= 0)?.[0];
}

function types(name, rows, unasked) {
	const failures = (n) => h("span", { class: n > 0 ? "bad" : undefined }, rate(n));
	return table(name, [
		{ head: "Type", class: "first", cell: (t) => h("a", { href: hrefOf("shards", { type: t.key }) }, t.key) },
		{ head: "Entities", class: "n", cell: (t) => count(t.entities) },
		{ head: "Requests/s", class: "n", cell: (t) => rate(t.deliveredRate) },
		{ head: "Failed asks/s", class: "n", cell: (t) => failures(t.asksFailedRate) },
		{ head: "Failed entities/s", class: "n", cell: (t) => failures(t.failedRate) },
		{ head: "Half of asks within", class: "n", cell: (t) => latency(quantile(t.latencies, 0.5)) },
		{ head: "99 % within", class: "n", cell: (t) => latency(quantile(t.latencies, 0.99)) },
	], rows, none("No node has started a type of entities.", unasked));
}

// projections renders the projections that most need attention: failing ones first, then by lag.
function projections({ projections: all, unasked, error }) {
	if (all.length === 0 && !error) return null;
	const worst = all.toSorted((a, b) => !a.trouble - !b.trouble || b.behindSeconds - a.behindSeconds).slice(0, projectionsMax);
	return h("section", { key: "projections" },
		h("div", { class: "head" }, h("h2", {}, "Projection lag"), h("a", { href: "#projections" }, all.length > worst.length ? `All ${count(all.length)} projections` : "Details")),
		table("Projection lag", [
			{ head: "Projection", class: "first", cell: (p) => h("code", {}, p.name) },
			{ head: "State", class: "long", cell: projectionState },
			{ head: "Behind", class: "n", cell: projectionLag },
		], worst.map((p) => ({ ...p, key: p.node + p.path })), error),
		unasked.length > 0 && h("p", { class: "soft" }, `${plural(unasked.length, "member")} didn't answer, so projections may be missing.`));
}

function figure(name, value, note, values) {
	return h("div", { class: "figure" }, h("dt", {}, name), h("dd", {}, h("strong", {}, value), h("span", { class: "soft" }, note), line(values)));
}

function figures() {
	const now = samples.at(-1);
	const past = (name) => samples.slice(1).map((s) => s[name]); // the first sample has no rates
	return h("dl", { class: "figures" },
		figure("Entities", count(now.entities), now.builtIn > 0 ? `running, and ${count(now.builtIn)} of Troupe's own` : "running", past("entities")),
		figure("Messages", samples.length > 1 ? rate(now.messages) : "–", "a second, between nodes", past("messages")),
		figure("Dead letters", samples.length > 1 ? rate(now.letters) : "–", `a second, ${count(now.lettersTotal)} so far`, past("letters")),
		figure("Waiting to be sent", bytes(now.queued), "", past("queued")),
		figure("Heap", bytes(now.heap), "in total", past("heap")));
}

function members(now, cluster) {
	const tag = (text) => h("span", { class: "tag" }, text);
	return table("Members", [
		{ head: "Member", class: "first", cell: (m) => [h("a", { href: hrefOf("actors", { node: m.address }), title: "Its actors" }, h("code", {}, m.address)),
			m.address === cluster.leader && tag("leader"), m.address === cluster.oldest && tag("oldest"), m.address === cluster.self && tag("this node")] },
		{ head: "Status", cell: (m) => status(m, cluster) },
		{ head: "Roles", cell: (m) => m.roles.join(", ") || "–" },
		{ head: "Entities", class: "n", cell: (m) => count(now.get(m.address)?.programEntities) },
		{ head: "In mailboxes", class: "n", cell: (m) => count(now.get(m.address)?.mailboxMessages) },
		{ head: "Sent/s", class: "n", cell: (m) => rate(now.get(m.address)?.sentRate) },
		{ head: "Received/s", class: "n", cell: (m) => rate(now.get(m.address)?.receivedRate) },
		{ head: "Dead letters", class: "n", cell: (m) => count(now.get(m.address)?.deadLetters) },
		{ head: "Heap", class: "n", cell: (m) => bytes(now.get(m.address)?.heapBytes) },
	], cluster.members.map((m) => ({ ...m, key: m.node + m.nodeUid })), "This node knows no members.");
}

function roles(cluster) {
	const all = Object.entries(cluster.oldestPerRole).sort(([a], [b]) => (a < b ? -1 : 1));
	return table("Roles", [
		{ head: "Role", class: "first", cell: ([role]) => role },
		{ head: "Members", class: "n", cell: ([role]) => count(cluster.members.filter((m) => m.roles.includes(role)).length) },
		{ head: "Oldest", cell: ([, node]) => h("code", {}, node) },
	], all, "No member has a role.");
}

export function view(data, { cluster }) {
	const all = conditions(data, cluster);
	const unasked = data.nodes.nodes.filter((n) => !n.figures);
	const totals = typeTotals(data.now), builtIn = totals.filter((t) => t.builtIn);
	return [
		headline(all, cluster),
		all.length > 0 && h("section", { class: "concerns", "aria-label": "Conditions" }, h("ul", {}, all.map((c) => condition(c, cluster)))),
		h("section", {}, figures(),
			data.now.size < data.nodes.total && h("p", { class: "soft" }, `The figures on this page cover only ${count(data.now.size)} of ${plural(data.nodes.total, "member")}.`)),
		h("section", {}, h("h2", {}, "Entity types"), types("Entity types", totals.filter((t) => !t.builtIn), unasked)),
		builtIn.length > 0 && h("section", { key: "built-in" }, h("h2", {}, "Troupe's own entities"), types("Troupe's own entities", builtIn, unasked)),
		projections(lag),
		h("section", {}, h("h2", {}, "Members"), members(data.now, cluster)),
		h("div", { class: "pair" },
			h("section", {}, h("h2", {}, "Latest events"), h("ol", { class: "events" }, data.events.map(eventLine)), h("p", {}, h("a", { href: "#timeline" }, "All events"))),
			h("section", {}, h("h2", {}, "Roles"), roles(cluster))),
	];
}
