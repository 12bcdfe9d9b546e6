// The page that lists persistence ids and their stored events.

import { get, getExact } from "../api.js";
import { h, mark, table } from "../dom.js";
import { bytes, clock, count, day } from "../format.js";
import { entityHref, entityOf, finder, nodePicker, turner } from "./parts.js";

export const title = "Journal";
export const every = 10;

const eventsMax = 100;

export async function load({ query, signal }) {
	const { node, prefix, after, id, from } = query;
	try {
		const [ids, events, types] = await Promise.all([
			get("api/v1/persistence", { node, prefix, after }, signal),
			id && getExact("api/v1/persistence/" + encodeURIComponent(id), { node, from, limit: eventsMax }, signal).catch((error) => {
				if (!error.status) throw error;
				return { error: error.message, events: [] };
			}),
			id && get("api/v1/shards", { node }, signal),
		]);
		const entity = id && entityOf(id);
		return { ids, events, entity: types?.types?.some((t) => id.startsWith(t.type + "/")) && entity };
	} catch (error) {
		if (error.status !== 404 && error.status !== 501) throw error;
		return { missing: error.message };
	}
}

// event renders a stored event with its JSON content, or with the reason why the node can't show it.
const event = (e) => h("li", { key: e.seq },
	h("div", { class: "head" }, h("strong", {}, count(e.seq)), h("code", {}, e.name),
		h("span", { class: "soft" }, e.time ? h("time", { datetime: e.time }, `${day(e.time)}, ${clock(e.time)}, `) : "", bytes(e.bytes))),
	e.eventError ? h("p", { class: "state" }, mark("warn"), h("span", {}, e.eventError)) : h("pre", { tabindex: "0", "aria-label": `Event ${e.seq}` }, JSON.stringify(e.event, null, 2)));

function detail({ events, highest, next, error }, entity, { query, go }) {
	const first = events[0]?.seq;
	return h("aside", { class: "card", "aria-label": "Events" },
		h("div", { class: "head" }, h("h2", {}, h("code", {}, query.id)), h("button", { type: "button", class: "quiet", onclick: () => go({ id: undefined, from: undefined }) }, "Close")),
		entity && h("a", { href: entityHref(entity) }, "Show the entity, with its state"),
		highest && h("p", { class: "soft" }, events.length ? `Events ${count(first)} to ${count(events.at(-1).seq)} of ${count(highest)}` : `All ${count(highest)} events were deleted`),
		error && h("p", { class: "state" }, mark("bad"), h("span", {}, error)),
		h("ol", { class: "stored" }, events.map(event)),
		h("div", { class: "row" },
			first > 1 && h("button", { type: "button", onclick: () => go({ from: Math.max(1, first - eventsMax) }) }, "Earlier"),
			next && h("button", { type: "button", onclick: () => go({ from: next }) }, "Later")));
}

export function view({ ids, events, entity, missing }, context) {
	const { query, go } = context;
	const head = h("div", { class: "head" }, h("h1", {}, "Journal"), nodePicker(context));
	if (missing) return [head, h("p", { class: "notice" }, missing)];
	const choose = (e, id) => {
		e.preventDefault();
		go({ id, from: undefined });
	};
	return [
		head,
		h("div", { class: query.id ? "split detailed" : "" },
			h("section", {},
				finder(context, "Persistence ids that begin with"),
				table("Persistence ids", [
					{ head: "Persistence id", class: "first", cell: (row) => h("a", { href: "#", onclick: (e) => choose(e, row.key), "aria-current": row.key === query.id ? "true" : undefined }, h("code", {}, row.key)) },
				], ids.ids.map((id) => ({ key: id, class: id === query.id ? "chosen" : undefined })), query.prefix ? "No id begins with that." : "The journal is empty.", "plain"),
				turner(context, "after", ids.next)),
			query.id && detail(events, entity, context)),
	];
}
