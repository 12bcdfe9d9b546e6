// The page that shows the history of cluster events, as recorded by one node.

import { get } from "../api.js";
import { h } from "../dom.js";
import { address, clock, day, plural } from "../format.js";
import { go } from "../route.js";
import { eventLine, kindOf, nodePicker } from "./parts.js";

export const title = "Timeline";
export const every = 5; // seconds between refreshes; cluster events also trigger one

const spans = { 10: "Last 10 minutes", 60: "Last hour", 1440: "Last day", 0: "Everything" };
const topics = {
	"": ["All events", () => true],
	members: ["Members", (e) => e.type.startsWith("Member")],
	reachability: ["Reachability", (e) => e.type.endsWith("reachableMember") || e.type === "ReachableMember"],
	trouble: ["Trouble", (e) => ["warn", "bad"].includes(kindOf(e))],
};

export async function load({ query, signal }) {
	return (await get("api/v1/events", { limit: 1000, node: query.node }, signal)).events;
}

// stateOf returns a member's state in the chart, or "" if it was removed.
function stateOf({ status }, isUnreachable) {
	if (isUnreachable) return "unreachable";
	return { Up: "up", Down: "down", Removed: "" }[status] ?? status.toLowerCase();
}

// lanes returns, for each member's address, the time intervals that the member spent in each state.
function lanes(events, cluster, from, to) {
	const all = new Map(cluster.members.map((m) => [m.address, []]));
	const known = events.length ? Date.parse(events.at(-1).time) : to; // the states before the history are unknown
	for (const e of [...events].reverse()) {
		if (!e.member || e.type.endsWith("LeaderChanged")) continue;
		const at = address(e.member.node), time = Date.parse(e.time);
		if (!all.has(at)) all.set(at, []);
		const lane = all.get(at);
		if (lane.length === 0 && e.type !== "MemberJoined") lane.push({ state: "up", from: known }); // the member joined before the history starts
		if (lane.length) lane.at(-1).to = time;
		lane.push({ state: stateOf(e.member, e.type === "UnreachableMember"), from: time });
	}
	for (const m of cluster.members) if (all.get(m.address).length === 0) all.get(m.address).push({ state: stateOf(m, cluster.unreachable.has(m.address)), from: known });
	return [...all].sort(([a], [b]) => a.localeCompare(b, "en", { numeric: true })).map(([node, lane]) => [node,
		lane.map((s) => ({ state: s.state, from: Math.max(s.from, from), to: s.to ?? to })).filter((s) => s.state && s.to > from)]);
}

function chart(events, cluster, from, to) {
	const part = (time) => `${(((time - from) / (to - from)) * 100).toFixed(3)}%`;
	return h("div", { class: "lanes card", role: "group", "aria-label": "Members over time" },
		lanes(events, cluster, from, to).map(([node, lane]) => h("div", { class: "lane", key: node }, h("code", {}, cluster.short(node)),
			h("div", { class: "track", role: "img", "aria-label": `${node}: ${lane.map((s) => `${s.state} from ${clock(s.from)}`).join(", ") || "not a member"}` },
				lane.map((s) => h("span", { class: "stretch " + s.state, title: `${s.state}, ${clock(s.from)} to ${clock(s.to)}`, style: { left: part(s.from), width: part(from + s.to - s.from) } }))))),
		h("div", { class: "lane" }, h("span"), h("div", { class: "scale soft" }, [0, 0.25, 0.5, 0.75, 1].map((p) => h("span", { class: p % 0.5 ? "wide" : undefined }, clock(from + (to - from) * p))))),
		h("p", { class: "legend soft" }, ["up", "joining", "unreachable", "down"].map((s) => h("span", {}, h("span", { class: "stretch " + s }), { joining: "joining or leaving" }[s] ?? s))));
}

export function view(events, context) {
	const { cluster, query } = context;
	const to = Date.now();
	const oldest = events.length ? Date.parse(events.at(-1).time) : to - 60000;
	const minutes = Number(query.span ?? (to - oldest < 3600000 ? 0 : 60));
	const from = minutes ? to - minutes * 60000 : Math.min(oldest, to - 60000);
	const shown = events.filter((e) => Date.parse(e.time) >= from && (topics[query.topic] ?? topics[""])[1](e));
	const days = Object.entries(Object.groupBy(shown, (e) => day(e.time)));
	return [
		h("div", { class: "head" }, h("h1", {}, "Timeline"),
			h("label", {}, "Time ", h("select", { onchange: (e) => go({ span: e.target.value }) }, Object.entries(spans).map(([value, text]) => h("option", { value, selected: Number(value) === minutes }, text)))),
			h("label", {}, "Show ", h("select", { onchange: (e) => go({ topic: e.target.value }) }, Object.entries(topics).map(([value, [text]]) => h("option", { value, selected: value === (query.topic ?? "") }, text)))),
			nodePicker(context)),
		chart(events, cluster, from, to),
		shown.length === 0 && h("p", { class: "soft" }, "Nothing has happened in this time."),
		days.map(([date, list]) => h("section", { key: date }, h("h2", {}, date, " ", h("span", { class: "soft" }, plural(list.length, "event"))), h("ol", { class: "events" }, list.map(eventLine)))),
	];
}
