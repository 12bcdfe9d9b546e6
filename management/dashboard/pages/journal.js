// The page that lists persistence ids and their stored events.

import { get, unless } from "../api.js";
import { isGone, servers } from "../cluster.js";
import { h, stated, table } from "../dom.js";
import { bytes, moment, sentence, visibly } from "../format.js";
import { go } from "../route.js";
import { entityHref, entityOf, finder, nodePicker, rowLink, turner } from "./parts.js";

export const title = "Journal";
export const every = 5;

const eventsMax = 100;
const othersMax = 10;

export async function load({ cluster, query, signal }) {
	const { node, prefix, after, id, from } = query;
	try {
		const [ids, events, types] = await Promise.all([
			get("api/v1/persistence", { node, prefix, after }, signal),
			id && get("api/v1/persistence/" + encodeURIComponent(id), { node, from, limit: eventsMax }, signal).catch(unless([400, 404, 502], (error) => ({ error: error.message, events: [] }))),
			id && get("api/v1/shards", { node }, signal),
		]);
		const entity = id && entityOf(id);
		return { ids, events, entity: types?.types?.some((t) => id.startsWith(t.type + "/")) && entity };
	} catch (error) {
		if (![404, 501].includes(error.status) || (node && isGone(cluster, node))) throw error;
		return { refused: error.message };
	}
}

// elsewhere links to the other members that show stored events.
function elsewhere({ cluster, query }) {
	const others = cluster.nodes.filter((node) => node !== (query.node ?? cluster.self) && servers.get(node)?.journal);
	if (others.length === 0) return h("p", {}, "No other member is known to show stored events.");
	return h("p", {}, "These members show stored events:", others.slice(0, othersMax).map((node) => [" ", rowLink(node, { node })]));
}

// event renders a stored event with its JSON content, or with the reason why the node can't show it.
const event = (e) => h("li", { key: e.seq },
	h("div", { class: "head" }, h("strong", {}, `${e.seq}`), h("code", {}, e.name),
		h("span", { class: "soft" }, e.time ? h("time", { datetime: e.time }, `${moment(e.time)}, `) : "", bytes(e.bytes))),
	e.eventError ? h("p", {}, stated("warn", e.eventError)) : h("pre", { tabindex: "0", "aria-label": `Event ${e.seq}` }, JSON.stringify(e.event, null, 2)));

function detail({ events, highest, next, error }, entity, { query }) {
	const first = events[0]?.seq;
	return h("aside", { class: "card", "aria-label": "Events" },
		h("div", { class: "head" }, h("h2", {}, h("code", {}, visibly(query.id))), h("button", { type: "button", class: "quiet", onclick: () => go({ id: undefined, from: undefined }) }, "Close")),
		entity && h("a", { href: entityHref(entity) }, "Show the entity, with its state"),
		highest && h("p", { class: "soft" }, events.length ? `Events ${first} to ${events.at(-1).seq} of ${highest}` : error || query.from > highest ? `The last event is ${highest}` : `All ${highest} events were deleted`),
		error && h("p", {}, stated("bad", error)),
		h("ol", { class: "stored" }, events.map(event)),
		h("div", { class: "row" },
			first > 1 && h("button", { type: "button", onclick: () => go({ from: Math.max(1, first - eventsMax) }) }, "Earlier"),
			next && h("button", { type: "button", onclick: () => go({ from: next }) }, "Later")));
}

export function view({ ids, events, entity, refused }, context) {
	const { query } = context;
	const head = h("div", { class: "head" }, h("h1", {}, "Journal"), nodePicker(context));
	if (refused) return [head, h("p", { class: "notice" }, sentence(refused)), elsewhere(context)];
	return [
		head,
		h("div", { class: query.id ? "split detailed" : "" },
			h("section", {},
				finder(context, "Persistence ids that begin with"),
				table("Persistence ids", [
					{ head: "Persistence id", class: "first", cell: (row) => rowLink(visibly(row.key), { id: row.key, from: undefined }, row.key === query.id) },
				], ids.ids.map((id) => ({ key: id, class: id === query.id ? "chosen" : undefined })), query.prefix ? "No id begins with that." : "The journal is empty.", "plain"),
				turner(context, "after", ids.next)),
			query.id && detail(events, entity, context)),
	];
}
