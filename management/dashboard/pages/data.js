// The page that shows the keys and values of a node's distributed data.

import { get, unless } from "../api.js";
import { h, mark, table } from "../dom.js";
import { bytes, count, sentence, visibly } from "../format.js";
import { go } from "../route.js";
import { finder, nodePicker, rowLink, turner } from "./parts.js";

export const title = "Data";
export const every = 4;

export async function load({ query, signal }) {
	const { data } = await get("api/v1/ddata", { node: query.node }, signal);
	const chosen = query.data ? data.find((d) => d.name === query.data) : data.find((d) => d.name !== "receptionist") ?? data[0];
	const keys = chosen && await get("api/v1/ddata/" + encodeURIComponent(chosen.name), { node: query.node, prefix: query.prefix, after: query.after }, signal);
	const value = chosen && query.key && await get("api/v1/ddata/" + encodeURIComponent(`${chosen.name}/${query.key}`), { node: query.node }, signal)
		.catch(unless([404], (error) => ({ valueError: error.message })));
	return { data, chosen, keys, value };
}

// shownValue renders the value of the selected key, or the reason why it can't be shown.
function shownValue({ query }, value) {
	return value && h("section", { class: "card", role: "status" },
		h("div", { class: "head" }, h("h2", {}, h("code", {}, visibly(query.key))), value.type && h("p", { class: "soft" }, value.type),
			h("button", { type: "button", class: "quiet", onclick: () => go({ key: undefined }) }, "Close")),
		value.valueError ? h("p", {}, sentence(value.valueError)) : h("pre", {}, JSON.stringify(value.value, null, 2)));
}

export function view({ data, chosen, keys, value }, context) {
	const { query } = context;
	const head = h("div", { class: "head" }, h("h1", {}, "Distributed data"), nodePicker(context));
	return [
		head,
		table("Distributed data", [
			{ head: "Data", class: "first", cell: (d) => rowLink(d.name, { data: d.name, prefix: undefined, after: undefined, key: undefined }, d === chosen) },
			{ head: "Nodes", class: "n", cell: (d) => count(d.replicas) },
			{ head: "Here", cell: (d) => h("span", { class: "state" }, mark(d.ready ? "good" : "moving"), d.ready ? "complete" : "still arriving") },
		], data.map((d) => ({ ...d, key: d.name, class: d === chosen ? "chosen" : undefined })), "This node has no distributed data. Nodes with other roles may have some.", "plain"),
		!chosen && data.length > 0 && h("p", { class: "notice" }, "This node has no data named ", h("code", {}, query.data), "."),
		chosen && h("section", {}, h("h2", {}, "Keys of ", h("code", {}, chosen.name)),
			finder(context, "Keys that begin with"),
			shownValue(context, value),
			table("Keys", [
				{ head: "Key", class: "first", cell: (k) => rowLink(visibly(k.key), { data: chosen.name, key: k.key }, k.key === query.key) },
				{ head: "Type", cell: (k) => k.type },
				{ head: "Size", class: "n", cell: (k) => bytes(k.bytes) },
			], keys.keys, !chosen.ready ? "No keys have arrived yet." : query.prefix ? "No key begins with that." : "There are no keys."),
			turner(context, "after", keys.next)),
	];
}
