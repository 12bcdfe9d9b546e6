// Elements that several pages share.

import { h, mark } from "../dom.js";
import { address, clock, seconds, unescaped } from "../format.js";

// Statuses of members, with the sign for each.
const signs = { Joining: "moving", WeaklyUp: "moving", Up: "good", Leaving: "moving", Exiting: "moving", Down: "bad", Removed: "gone", PreparingForShutdown: "moving", ReadyForShutdown: "moving" };
const words = { WeaklyUp: "weakly up", PreparingForShutdown: "preparing for shutdown", ReadyForShutdown: "ready for shutdown" };

export function status(member, cluster) {
	const word = words[member.status] ?? member.status.toLowerCase();
	if (!cluster.unreachable.has(member.address)) return h("span", { class: "state" }, mark(signs[member.status] ?? "moving"), word);
	return h("span", { class: "state" }, mark("warn"), member.status === "Up" ? "unreachable" : `${word}, unreachable`);
}

// Events with a sign and words. All others show their own text.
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

// say writes the events that aren't about one member.
const say = (event) => ({ Snapshot: "This node began to follow the cluster", DowningDecision: `The downing strategy decides: ${event.text}` }[event.type] ?? event.text.replaceAll(/#[0-9a-f]+/g, ""));

// kindOf returns the name of an event's sign, for filters.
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

// projectionLag writes how far a projection is behind. One that is in trouble may not know.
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

// entityOf returns the type and the id of the entity that a name stands for, or null. It reads the names that troupe entity show reads.
export function entityOf(text) {
	const name = unquoted(text);
	const path = name.match(/^\s*(?:troupe:\/\/[^/]*|[^/\s]*[:@][^/\s]*)?\/(?:sharding\/([\w-]+)|system\/sharding-([\w-]+)\/[^/]+)\/([^/#\s]+)/);
	if (path) return { type: path[1] ?? path[2], id: unescaped(path[3]) };
	const plain = name.match(/^\s*([\w-]+)([/ ])(.+)$/s);
	return plain && { type: plain[1], id: plain[2] === " " ? unquoted(plain[3]) : plain[3] };
}

// entityHref returns the address of the page about an entity.
export const entityHref = ({ type, id }) => "#entity?" + new URLSearchParams({ type, id });

// entityLink shows a name, which leads to the page about its entity if it names one.
export function entityLink(name, label = name) {
	const entity = entityOf(name);
	return entity ? h("a", { href: entityHref(entity) }, h("code", {}, label)) : h("code", {}, label);
}

// turner leads to the next page of a list, and back to the first. name is the parameter of the
// address that says where the page begins.
export function turner({ query, go }, name, next) {
	if (!next && !query[name]) return null;
	return h("div", { class: "row" },
		query[name] && h("button", { type: "button", onclick: () => go({ [name]: undefined }) }, "First page"),
		next && h("button", { type: "button", onclick: () => go({ [name]: next }) }, "Next page"));
}

// finder narrows a list down to what begins with a text.
export function finder({ query, go }, label) {
	const submit = (event) => {
		event.preventDefault();
		go({ prefix: event.target.elements.prefix.value, after: undefined });
	};
	return h("form", { class: "row", onsubmit: submit },
		h("input", { name: "prefix", value: query.prefix, placeholder: label, "aria-label": label, autocomplete: "off", spellcheck: "false" }), h("button", {}, "Show"));
}

// nodePicker chooses the node that a page is about.
export function nodePicker({ cluster, query, go }, all) {
	const change = (event) => go({ node: event.target.value, path: undefined, after: undefined, afterTopic: undefined });
	const chosen = query.node ?? (all ? "" : cluster.self);
	return h("label", {}, "Node ", h("select", { onchange: change },
		all && h("option", { value: "", selected: chosen === "" }, all),
		cluster.nodes.map((node) => h("option", { value: node, selected: chosen === node }, node))));
}
