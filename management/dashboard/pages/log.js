// The page that streams the nodes' logs, and shows and changes their log levels.

import { follow, get, put } from "../api.js";
import { h, mark, table } from "../dom.js";
import { clock } from "../format.js";
import { nodePicker } from "./parts.js";

export const title = "Log";
export const every = 10; // seconds between refreshes; new log lines also trigger one

const linesMax = 500;
const nodesMax = 24;
const levels = ["TRACE", "DEBUG", "INFO", "WARN", "ERROR"];
const signs = { WARN: "warn", ERROR: "bad", FATAL: "bad", PANIC: "bad" };

// stream holds the log lines received while the page is open, newest first. It is reset whenever the
// query changes.
let stream = {};

function listen({ query, staying, soon }) {
	const now = stream = { staying, lines: [], silent: {}, count: 0 };
	const heard = ({ lines, gap, silent }) => {
		now.silent = silent;
		if (gap) now.lines.unshift({ key: now.count++, gap });
		for (const l of lines) now.lines.unshift({ key: now.count++, ...l });
		now.lines.length = Math.min(now.lines.length, linesMax);
		soon();
	};
	follow("api/v1/log/live", { node: query.node, level: query.level, logger: query.logger, text: query.text }, heard, () => {}, staying);
}

// known caches the nodes' current log levels. They are fetched again after knownFor ms, or after a
// change.
let known = {};
const knownFor = 5000;

async function inForce({ cluster, query, signal }) {
	const key = query.node ?? "";
	if (known.key === key && Date.now() - known.at < knownFor) return known;
	const nodes = query.node ? [query.node] : cluster.nodes.slice(0, nodesMax);
	const ask = (node) => get("api/v1/log-levels", { node }, signal).catch((error) => {
		if (signal.aborted) throw error;
		return null;
	});
	const [own, ...all] = await Promise.all([ask(), ...nodes.map(ask)]);
	known = { key, at: Date.now(), nodes: nodes.map((node, i) => ({ key: node, node, ...all[i] })).filter((n) => n.level), writes: own?.writes };
	return known;
}

export async function load(context) {
	if (stream.staying !== context.staying) listen(context);
	return { levels: await inForce(context), ...stream };
}

const written = (value) => (typeof value === "string" ? value : JSON.stringify(value));

function line(l, { cluster, query, go }) {
	if (l.gap) return h("li", { key: l.key, class: "soft" }, "Some lines are missing here, because there were too many.");
	const fields = Object.entries(l.fields).map(([name, value]) => [name, written(value)]);
	return h("li", { key: l.key, class: (signs[l.level] ?? "plainly") + "-line" },
		h("time", { datetime: l.time }, clock(l.time)),
		h("span", { class: "state level" }, signs[l.level] ? mark(signs[l.level]) : h("span", { class: "mark" }), l.level.toLowerCase()),
		h("div", { class: "said" }, h("span", {}, l.message),
			fields.filter(([, v]) => !v.includes("\n")).map(([name, value]) => h("span", { class: "field" }, h("span", { class: "soft" }, name, "="), value)),
			fields.filter(([, v]) => v.includes("\n")).map(([name, value]) => h("pre", { tabindex: "0", "aria-label": name }, value))),
		h("div", { class: "origin soft" }, !query.node && h("code", {}, cluster.short(l.node)),
			l.logger && h("button", { type: "button", class: "quiet", title: "Only this actor, and those below it", onclick: () => go({ logger: l.logger }) }, h("code", {}, l.logger))));
}

function filters({ query, go }) {
	const submit = (event) => {
		event.preventDefault();
		const { text, logger } = event.target.elements;
		go({ text: text.value.trim(), logger: logger.value.trim() });
	};
	return h("form", { class: "filters", onsubmit: submit },
		h("label", {}, "From ", h("select", { onchange: (e) => go({ level: e.target.value }) }, levels.map((l) => h("option", { value: l, selected: l === (query.level ?? "INFO") }, l.toLowerCase())))),
		h("input", { name: "text", value: query.text, placeholder: "containing", "aria-label": "Text", autocomplete: "off", spellcheck: "false" }),
		h("input", { name: "logger", value: query.logger, placeholder: "/user/… of an actor", "aria-label": "Path of an actor", autocomplete: "off", spellcheck: "false" }),
		h("button", {}, "Show"),
		(query.text || query.logger) && h("button", { type: "button", class: "quiet", onclick: () => go({ text: undefined, logger: undefined }) }, "Show all"));
}

let refusal = ""; // error from the last attempt to change a log level
let next = "DEBUG"; // level selected in the form that sets an actor's log level

// change sets the log level on the given nodes, for the whole node or for the actor path logger.
async function change(nodes, logger, level, { staying, look }) {
	refusal = "";
	try {
		for (const node of nodes) await put("loglevel/troupe", { node, logger, level }, staying);
	} catch (error) {
		if (staying.aborted) return;
		refusal = error.message;
	}
	known = {};
	look();
}

const choice = (name, chosen, onchange) => h("select", { "aria-label": name, onchange },
	[...new Set([...levels, "OFF", chosen])].map((l) => h("option", { value: l, selected: l === chosen }, l.toLowerCase())));

function switches(all, context) {
	const may = (n) => all.writes && n.writes;
	const own = all.nodes.flatMap((n) => Object.entries(n.paths).map(([path, level]) => ({ key: `${n.node} ${path}`, n, path, level })));
	const changeable = all.nodes.filter(may);
	const submit = (event) => {
		event.preventDefault();
		change(changeable.map((n) => n.node), event.target.elements.path.value.trim(), next, context);
	};
	return h("section", {}, h("h2", {}, "Log levels"),
		refusal && h("p", { class: "notice", role: "alert" }, refusal),
		table("Levels of the nodes", [
			{ head: "Node", class: "first", cell: (n) => h("code", {}, n.node) },
			{ head: "Level", class: "n", cell: (n) => (may(n) ? choice(`Level of ${n.node}`, n.level, (e) => change([n.node], "", e.target.value, context)) : n.level.toLowerCase()) },
		], all.nodes, "No node says.", "plain"),
		own.length > 0 && table("Levels of actors", [
			{ head: "Actor", class: "first", cell: (r) => [h("code", {}, r.path), all.nodes.length > 1 && h("span", { class: "soft" }, " on ", context.cluster.short(r.n.node))] },
			{ head: "Level", class: "n", cell: (r) => [r.level.toLowerCase(), may(r.n) && h("button", { type: "button", class: "quiet", "aria-label": `Take back the level of ${r.path} on ${r.n.node}`, onclick: () => change([r.n.node], r.path, "DEFAULT", context) }, "Take back")] },
		], own, "", "plain"),
		changeable.length > 0 ? h("form", { class: "row", onsubmit: submit },
			h("input", { name: "path", placeholder: "/user/…", "aria-label": "Path of an actor with a level of its own", required: true, pattern: "/.*", autocomplete: "off", spellcheck: "false" }),
			choice("Level of the actor", next, (e) => (next = e.target.value)), h("button", {}, "Set")) : h("p", { class: "soft" }, "They can be changed here if the nodes have ", h("code", {}, "Writes"), " in their ", h("code", {}, "management.Config"), "."));
}

export function view({ levels: all, lines, silent }, context) {
	const mute = Object.entries(silent);
	return [
		h("div", { class: "head" }, h("h1", {}, "Log"), nodePicker(context, "All nodes")),
		mute.map(([node, why]) => h("p", { class: "notice", key: node }, why)),
		h("div", { class: "split" },
			h("section", {}, filters(context),
				lines.length > 0 ? h("ol", { class: "events log", "aria-label": "Log, newest first" }, lines.map((l) => line(l, context)))
					: h("p", { class: "soft" }, "Nothing so far. Warnings and errors are kept; other lines appear here from now on.")),
			switches(all, context)),
	];
}
