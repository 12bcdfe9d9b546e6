// Elements that several pages share.

import { nodesMax } from "../api.js";
import { isGone } from "../cluster.js";
import { h, mark, stated } from "../dom.js";
import { address, clock, count, plural, readable, seconds, sentence, unescaped, visibly } from "../format.js";
import { go, href, hrefOf } from "../route.js";

// signs maps each member status to the kind of its icon.
const signs = { Joining: "moving", WeaklyUp: "moving", Up: "good", Leaving: "moving", Exiting: "moving", Down: "bad", Removed: "gone", PreparingForShutdown: "moving", ReadyForShutdown: "moving" };
const words = { WeaklyUp: "weakly up", PreparingForShutdown: "preparing for shutdown", ReadyForShutdown: "ready for shutdown" };

export function status(member, cluster) {
	const word = words[member.status] ?? member.status.toLowerCase();
	if (!cluster.unreachable.has(member.address)) return h("span", { class: "state" }, mark(signs[member.status] ?? "moving"), word);
	return h("span", { class: "state" }, mark("warn"), member.status === "Up" ? "unreachable" : `${word}, unreachable`);
}

// told maps event types to an icon kind and a description. Other events are shown with their own
// text.
const told = {
	MemberJoined: ["moving", "joined"],
	MemberWeaklyUp: ["moving", "is weakly up"],
	MemberUp: ["good", "is up"],
	MemberLeft: ["moving", "is leaving"],
	MemberExited: ["moving", "is exiting"],
	MemberDowned: ["bad", "was declared dead"],
	MemberRemoved: ["gone", "was removed"],
	UnreachableMember: ["warn", "can't be reached"],
	ReachableMember: ["good", "can be reached again"],
	LeaderChanged: ["", "leads the cluster"],
	RoleLeaderChanged: ["", "leads the role"],
};

// say returns the description of a cluster event that doesn't concern a single member.
const say = (event) => ({ Snapshot: "This node began to follow the cluster", DowningDecision: `The downing strategy decides: ${event.text}` }[event.type] ?? event.text.replaceAll(/#[0-9a-f]+/g, ""));

// kindOf returns the kind of an event's icon, such as "warn", by which events can be filtered.
export const kindOf = (event) => (event.type === "DowningDecision" ? "warn" : told[event.type]?.[0] ?? "");

export function eventLine(event) {
	const [sign, text] = (event.member && told[event.type]) ?? [kindOf(event), say(event)];
	const who = event.member && told[event.type] && h("code", {}, address(event.member.node));
	return h("li", { key: event.time + event.text },
		h("time", { datetime: event.time }, clock(event.time)),
		h("span", { class: "state" }, sign ? mark(sign) : h("span", { class: "mark" }), h("span", {}, who, " ", text, " ", event.role)));
}

export function projectionState(p) {
	if (p.trouble) return stated("bad", p.trouble);
	if (p.paused) return stated("gone", "paused");
	return p.behindSeconds > 0 ? stated("moving", "catching up") : stated("good", "up to date");
}

// projectionLag formats a projection's lag. It shows a dash for a failing projection whose lag is
// unknown.
export const projectionLag = (p) => (p.trouble && !p.behindSeconds ? "–" : seconds(p.behindSeconds));

// unquoted removes the quotes or brackets that an error or a log line has put around a name.
function unquoted(name) {
	const [, text] = name.match(/^\s*(".+"|'.+'|\[.+\])[:,;\s]*$/s) ?? [];
	if (!text) return name;
	try {
		return text[0] === '"' ? JSON.parse(text) : text.slice(1, -1);
	} catch {
		return text.slice(1, -1);
	}
}

// entityOf parses an entity's name or path into { type, id }, or returns null. It accepts the same
// forms as the command "troupe entity show".
export function entityOf(text) {
	const name = unquoted(text);
	const path = name.match(/^\s*(?:troupe:\/\/[^/]*|[^/\s]*[:@][^/\s]*)?\/(?:sharding\/([\w-]+)|system\/sharding-([\w-]+)\/[^/]+)\/([^/#\s]+)/);
	if (path) {
		// A name that the node has cut short, or that isn't UTF-8, would lead to another entity.
		const id = path[3].endsWith("…") ? null : unescaped(path[3]);
		return id && { type: path[1] ?? path[2], id };
	}
	const plain = name.match(/^\s*([\w-]+)([/ ])(.+)$/s);
	return plain && { type: plain[1], id: plain[2] === " " ? unquoted(plain[3]) : plain[3] };
}

// entityHref returns the URL fragment of an entity's page.
export const entityHref = ({ type, id }) => hrefOf("entity", { type, id });

// entityPath returns the API's path of an entity. The type and the id form one segment, because a
// browser would resolve a segment such as "..".
export const entityPath = (type, id) => "api/v1/entities/" + encodeURIComponent(`${type}/${id}`);

// entityLink renders label, as a link to the entity's page if name identifies an entity.
export function entityLink(name, label = visibly(name)) {
	const entity = entityOf(name);
	return entity ? h("a", { href: entityHref(entity) }, h("code", {}, label)) : h("code", {}, label);
}

// refLink renders a ref or a path, as a link to the entity's page if it belongs to an entity.
export const refLink = (ref) => entityLink(ref, readable(ref));

// withRefs renders a text of the node, and makes the paths of entities in it readable links.
export const withRefs = (text) => text.split(/((?:troupe:\/\/[^/\s]*)?\/system\/sharding-[\w-]+\/\d+:[\d.]+\/[^\s/,:;()#]+)/).map((part, i) => (i % 2 ? refLink(part) : part));

// rowLink renders a link that selects a row of a list, by merging change into the page's query.
export const rowLink = (label, change, isChosen) => h("a", { href: href(change), "aria-current": isChosen ? "true" : undefined }, h("code", {}, label));

// turner renders the "First page" and "Next page" buttons of a list. name is the query parameter that
// holds the cursor, and next is the cursor of the next page. pinned holds further parameters.
export function turner({ query }, name, next, pinned) {
	if (!next && !query[name]) return null;
	return h("div", { class: "row" },
		query[name] && h("button", { type: "button", onclick: () => go({ ...pinned, [name]: undefined }) }, "First page"),
		next && h("button", { type: "button", onclick: () => go({ ...pinned, [name]: next }) }, "Next page"));
}

// finder renders a form that filters a list by prefix.
export function finder({ query }, label) {
	const submit = (event) => {
		event.preventDefault();
		go({ prefix: event.target.elements.prefix.value, after: undefined });
	};
	return h("form", { class: "row", onsubmit: submit },
		h("input", { name: "prefix", value: query.prefix, placeholder: label, "aria-label": label, autocomplete: "off", spellcheck: "false" }), h("button", {}, "Show"));
}

// nodePicker renders the selector for the node that a page shows. all is the optional label of an
// entry that selects all nodes.
export function nodePicker({ cluster, query }, all) {
	const change = (event) => go({ node: event.target.value, path: undefined, after: undefined, afterTopic: undefined });
	const chosen = query.node ?? (all ? "" : cluster.self);
	return h("label", {}, "Node ", h("select", { onchange: change },
		all && h("option", { value: "", selected: chosen === "" }, all),
		cluster.nodes.map((node) => h("option", { value: node, selected: chosen === node }, cluster.unreachable.has(node) ? `${node} (unreachable)` : node)),
		chosen && !cluster.nodes.includes(chosen) && h("option", { value: chosen, selected: true }, isGone(cluster, chosen) ? `${chosen} (no member)` : chosen)));
}

// noData renders a page whose data couldn't be loaded. The bar gives the cause.
export function noData(title, context, offersOverview) {
	const { cluster, query: { node } } = context;
	const to = (name, text, query) => h("a", { href: hrefOf(name, query) }, text);
	return [
		h("div", { class: "head" }, h("h1", {}, title), cluster && node && nodePicker(context)),
		h("p", { class: "notice" }, cluster && node && isGone(cluster, node) ? [
			h("code", {}, node), " has been removed, or has never been a member, so nothing is known about it. ",
			to("timeline", "Timeline"), " shows when it left, and ", to("shards", "Shards"), " where the entities run now. Choose another node, or ",
			h("a", { href: href({ node: undefined, path: undefined }) }, "remove the selection"), ".",
		] : ["This page's data is unknown. ", offersOverview && [to("overview", "Overview"), " shows the state of the members."]]),
	];
}

// missing renders a notice for each node whose data a page lacks. unasked lists them as { node, error }.
export const missing = (unasked) => unasked.map(({ node, error }) => h("p", { class: "notice", key: node }, "The data of ", h("code", {}, node), " is missing. ", sentence(error)));

// leftOut says so if a page that uses getFromEach doesn't cover all members.
export const leftOut = ({ cluster, query }) => !query.node && cluster.nodes.length > nodesMax
	&& h("p", { class: "notice" }, `This page covers the first ${nodesMax} of ${count(cluster.nodes.length)} members.`);

// none returns text, which claims that there is nothing, only if all nodes have answered.
export const none = (text, unasked) => (unasked.length === 0 ? text : `Unknown: ${plural(unasked.length, "node")} didn't answer, and the others report none.`);

// needsWrites tells the operator how to allow a change, such as "change them".
export const needsWrites = (action) => h("p", { class: "soft" }, `To ${action} here, start the nodes with the setting `, h("code", {}, "management.writes"),
	", for example with ", h("code", {}, "TROUPE_MANAGEMENT_WRITES=true"), ".");
