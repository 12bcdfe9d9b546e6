// The page that shows the keys and values of a node's distributed data.

import { get } from "../api.js";
import { h, mark, table } from "../dom.js";
import { bytes, count } from "../format.js";
import { finder, nodePicker, turner } from "./parts.js";

export const title = "Data";
export const every = 5;

export async function load({ query, signal }) {
	const { data } = await get("api/v1/ddata", { node: query.node }, signal);
	const chosen = data.find((d) => d.name === query.data) ?? data.find((d) => d.name !== "receptionist") ?? data[0];
	const keys = chosen && await get("api/v1/ddata/" + encodeURIComponent(chosen.name), { node: query.node, prefix: query.prefix, after: query.after }, signal);
	const value = chosen && query.key && await get(`api/v1/ddata/${encodeURIComponent(chosen.name)}/${encodeURIComponent(query.key)}`, { node: query.node }, signal)
		.catch((error) => {
			if (error.status !== 404) throw error;
			return { valueError: error.message };
		});
	return { data, chosen, keys, value };
}

// shownValue renders the value of the selected key, or the reason why it can't be shown.
function shownValue({ query, go }, value) {
	return value && h("section", { class: "card", role: "status" },
		h("div", { class: "head" }, h("h2", {}, h("code", {}, query.key)), value.type && h("p", { class: "soft" }, value.type),
			h("button", { type: "button", class: "quiet", onclick: () => go({ key: undefined }) }, "Close")),
		value.valueError ? h("p", {}, value.valueError) : h("pre", {}, JSON.stringify(value.value, null, 2)));
}

export function view({ data, chosen, keys, value }, context) {
	const { go, query } = context;
	const head = h("div", { class: "head" }, h("h1", {}, "Distributed data"), nodePicker(context));
	if (!chosen) return [head, h("p", {}, "This node has no distributed data.")];
	const choose = (event, name) => {
		event.preventDefault();
		go({ data: name, prefix: undefined, after: undefined, key: undefined });
	};
	return [
		head,
		table("Distributed data", [
			{ head: "Data", class: "first", cell: (d) => h("a", { href: "#", onclick: (e) => choose(e, d.name), "aria-current": d.name === chosen.name ? "true" : undefined }, h("code", {}, d.name)) },
			{ head: "Nodes", class: "n", cell: (d) => count(d.replicas) },
			{ head: "Here", cell: (d) => h("span", { class: "state" }, mark(d.ready ? "good" : "moving"), d.ready ? "complete" : "still arriving") },
		], data.map((d) => ({ ...d, key: d.name, class: d === chosen ? "chosen" : undefined })), "", "plain"),
		h("section", {}, h("h2", {}, "Keys of ", h("code", {}, chosen.name)),
			finder(context, "Keys that begin with"),
			shownValue(context, value),
			table("Keys", [
				{ head: "Key", class: "first", cell: (k) => h("button", { type: "button", class: "link", onclick: () => go({ key: k.key }), title: "Its value" }, h("code", {}, k.key)) },
				{ head: "Type", cell: (k) => k.type },
				{ head: "Size", class: "n", cell: (k) => bytes(k.bytes) },
			], keys.keys, query.prefix ? "No key begins with that." : "There are no keys."),
			turner(context, "after", keys.next)),
	];
}
