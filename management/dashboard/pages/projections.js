// How far are the projections, and what holds them up?

import { get } from "../api.js";
import { h, mark, table } from "../dom.js";
import { count, seconds } from "../format.js";
import { place } from "./parts.js";

export const title = "Projections";
export const every = 3;

export const load = ({ signal }) => get("api/v1/projections", {}, signal);

function state(p) {
	if (p.trouble) return ["bad", p.trouble];
	if (p.paused) return ["gone", "paused"];
	return p.behindSeconds > 0 ? ["moving", "catching up"] : ["good", "up to date"];
}

export function view({ projections, unasked }, { cluster }) {
	const behind = projections.filter((p) => p.trouble || p.paused).length;
	return [
		h("div", { class: "head" }, h("h1", {}, "Projections"), behind > 0 && h("p", { class: "soft" }, `${count(behind)} of ${count(projections.length)} stand still`)),
		unasked.map(({ node, error }) => h("p", { class: "notice", key: node }, error)),
		table("Projections", [
			{ head: "Projection", class: "first", cell: (p) => h("code", {}, p.name) },
			{ head: "Node", cell: (p) => h("code", { title: place(p.path) }, cluster.short(p.node)) },
			{ head: "State", class: "long", cell: (p) => h("span", { class: "state" }, mark(state(p)[0]), h("span", {}, state(p)[1])) },
			{ head: "Behind", class: "n", cell: (p) => (p.trouble && !p.behindSeconds ? "–" : seconds(p.behindSeconds)) },
			{ head: "Offset", class: "n", cell: (p) => h("code", {}, p.offset || "–") },
			{ head: "Events", class: "n", cell: (p) => count(p.handled) },
			{ head: "Skipped", class: "n", cell: (p) => count(p.skipped) },
			{ head: "Missed", class: "n", cell: (p) => count(p.missed ?? 0) },
		], projections.map((p) => ({ ...p, key: p.node + p.path })), "No node runs a projection."),
	];
}
