// The page that shows the progress and errors of projections.

import { get } from "../api.js";
import { h, table } from "../dom.js";
import { count, readable } from "../format.js";
import { missing, none, projectionLag, projectionState } from "./parts.js";

export const title = "Projections";
export const every = 3;

export const load = ({ signal }) => get("api/v1/projections", {}, signal);

export function view({ projections, unasked }, { cluster }) {
	const behind = projections.filter((p) => p.trouble || p.paused).length;
	return [
		h("div", { class: "head" }, h("h1", {}, "Projections"), behind > 0 && h("p", { class: "soft" }, `${count(behind)} of ${count(projections.length)} stand still`)),
		missing(unasked),
		table("Projections", [
			{ head: "Projection", class: "first", cell: (p) => h("code", {}, p.name) },
			{ head: "Node", cell: (p) => h("code", { title: readable(p.path) }, cluster.short(p.node)) },
			{ head: "State", class: "long", cell: projectionState },
			{ head: "Behind", class: "n", cell: projectionLag },
			{ head: "Offset", class: "n", cell: (p) => h("code", {}, p.offset || "–") },
			{ head: "Events", class: "n", cell: (p) => count(p.handled) },
			{ head: "Skipped", class: "n", cell: (p) => count(p.skipped) },
			{ head: "Missed", class: "n", cell: (p) => count(p.missed ?? 0) },
		], projections.map((p) => ({ ...p, key: p.node + p.path })), none("No node runs a projection.", unasked)),
	];
}
