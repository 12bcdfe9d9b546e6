// Draws a flame graph, with callers above callees. A function's width is its share of the total.

import { h } from "../dom.js";

const least = 0.002; // functions with a smaller share of the total are omitted
const named = 0.03; // functions with a smaller share are too narrow for a label
const height = 20; // height of one row, in px

// short strips the import path from a function's name, but not from its type parameters.
const short = (name) => name.replace(/^[^[(]*\//, "");

// ofGo reports whether the named function belongs to Go's standard library. Any other package is
// either main or has an import path that starts with a host name.
const ofGo = (name) => !name.startsWith("main.") && !/^[^/]*\.[^/]*\//.test(name);

// flame draws the call tree rooted at top. It calls choose with the function that the user zooms in
// on.
export function flame(top, amount, choose) {
	const all = [];
	let levels = 0;
	const add = (f, level, left) => {
		const share = f.value / top.value;
		if (!(share >= least)) return;
		levels = Math.max(levels, level + 1);
		all.push(h("button", {
			type: "button", tabindex: -1, class: ofGo(f.name) && level ? "go" : undefined, title: `${f.name}: ${amount(f.value)}`, onclick: () => choose(f),
			style: { left: `${(left * 100).toFixed(3)}%`, width: `${(share * 100).toFixed(3)}%`, top: `${level * height}px` },
		}, share >= named && short(f.name)));
		for (const call of [...f.calls.values()].sort((a, b) => b.value - a.value)) {
			add(call, level + 1, left);
			left += call.value / top.value;
		}
	};
	add(top, 0, 0);
	if (levels < 2) return null;
	return h("div", { class: "scroll flame", role: "img", "aria-label": "Who calls whom, as a flame graph. The table below lists the functions" },
		h("div", { style: { height: `${levels * height}px` } }, all));
}
