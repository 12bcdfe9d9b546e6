// The page that lists the actors registered for each service, and the subscribers of each topic.

import { get } from "../api.js";
import { h, table } from "../dom.js";
import { count, plural } from "../format.js";
import { nodePicker, refLink, turner } from "./parts.js";

export const title = "Services";
export const every = 4;

export async function load({ query, signal }) {
	const { node } = query;
	const [services, topics] = await Promise.all([
		get("api/v1/services", { node, after: query.after }, signal),
		get("api/v1/topics", { node, after: query.afterTopic }, signal),
	]);
	return { services, topics };
}

// parts splits a key into its name and message type. It splits at the last space, because names may
// contain spaces and most types don't.
function parts(key) {
	const text = key.replaceAll("interface {}", "any");
	const at = text.lastIndexOf(" ");
	return [text.slice(0, at), text.slice(at + 1)];
}

const shownMax = 5;

// few renders the first shownMax refs, followed by the number of remaining ones.
const few = (refs, total) => [
	refs.slice(0, shownMax).map((ref, i) => [i > 0 && ", ", refLink(ref)]),
	total > shownMax && h("span", { class: "soft" }, ` and ${count(total - shownMax)} more`),
];

const named = (head) => [
	{ head, class: "first", cell: (row) => h("code", {}, parts(row.key)[0]) },
	{ head: "Messages", cell: (row) => h("code", {}, parts(row.key)[1]) },
];

export function view({ services, topics }, context) {
	return [
		h("div", { class: "head" }, h("h1", {}, "Services and topics"), nodePicker(context)),
		h("section", {}, h("h2", {}, "Services"),
			table("Services", [
				...named("Service"),
				{ head: "Actors", class: "n", cell: (s) => count(s.total) },
				{ head: "Where", class: "long", cell: (s) => few(s.actors, s.total) },
			], services.services, "No actor has registered for a service."),
			turner(context, "after", services.next)),
		h("section", {}, h("h2", {}, "Topics"),
			table("Topics", [
				...named("Topic"),
				{ head: "Subscribers here", class: "n", cell: (t) => count(t.total) },
				{ head: "Where", class: "long", cell: (t) => few(t.subscribers, t.total) },
				{ head: "Also on", cell: (t) => (t.nodes.length > shownMax ? plural(t.nodes.length, "node") : t.nodes.map(context.cluster.short).join(", ")) },
			], topics.topics, "Nobody on this node or another one listens to a topic."),
			turner(context, "afterTopic", topics.next)),
	];
}
