// Elements that several pages share.

import { h, mark } from "../dom.js";
import { address, clock, seconds, unescaped } from "../format.js";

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
	const state = (sign, text) => h("span", { class: "state" }, mark(sign), h("span", {}, text));
	if (p.trouble) return state("bad", p.trouble);
	if (p.paused) return state("gone", "paused");
	return p.behindSeconds > 0 ? state("moving", "catching up") : state("good", "up to date");
}

// projectionLag formats a projection's lag. It shows a dash for a failing projection whose lag is
// unknown.
export const projectionLag = (p) => (p.trouble && !p.behindSeconds ? "–" : seconds(p.behindSeconds));

// place removes the scheme and the system from a ref.
export const place = (ref) => ref.replace(/^\w+:\/\/[^@]*@/, "");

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
	if (path) return { type: path[1] ?? path[2], id: unescaped(path[3]) };
	const plain = name.match(/^\s*([\w-]+)([/ ])(.+)$/s);
	return plain && { type: plain[1], id: plain[2] === " " ? unquoted(plain[3]) : plain[3] };
}

// entityHref returns the URL fragment of an entity's page.
export const entityHref = ({ type, id }) => "#entity?" + new URLSearchParams({ type, id });

// entityLink renders label, as a link to the entity's page if name identifies an entity.
export function entityLink(name, label = name) {
	const entity = entityOf(name);
	return entity ? h("a", { href: entityHref(entity) }, h("code", {}, label)) : h("code", {}, label);
}

// turner renders the "First page" and "Next page" buttons of a list. name is the query parameter that
// holds the cursor, and next is the cursor of the next page.
export function turner({ query, go }, name, next) {
	if (!next && !query[name]) return null;
	return h("div", { class: "row" },
		query[name] && h("button", { type: "button", onclick: () => go({ [name]: undefined }) }, "First page"),
		next && h("button", { type: "button", onclick: () => go({ [name]: next }) }, "Next page"));
}

// finder renders a form that filters a list by prefix.
export function finder({ query, go }, label) {
	const submit = (event) => {
		event.preventDefault();
		go({ prefix: event.target.elements.prefix.value, after: undefined });
	};
	return h("form", { class: "row", onsubmit: submit },
		h("input", { name: "prefix", value: query.prefix, placeholder: label, "aria-label": label, autocomplete: "off", spellcheck: "false" }), h("button", {}, "Show"));
}

// nodePicker renders the selector for the node that a page shows. all is the optional label of an
// entry that selects all nodes.
export function nodePicker({ cluster, query, go }, all) {
	const change = (event) => go({ node: event.target.value, path: undefined, after: undefined, afterTopic: undefined });
	const chosen = query.node ?? (all ? "" : cluster.self);
	return h("label", {}, "Node ", h("select", { onchange: change },
		all && h("option", { value: "", selected: chosen === "" }, all),
		cluster.nodes.map((node) => h("option", { value: node, selected: chosen === node }, node))));
}
