// The page that streams the nodes' logs, and shows and changes their log levels.

import { Refused, follow, getFromEach, put } from "../api.js";
import { isGone } from "../cluster.js";
import { h, mark, table } from "../dom.js";
import { clock, readable, sentence } from "../format.js";
import { go } from "../route.js";
import { leftOut, missing, needsWrites, nodePicker } from "./parts.js";

export const title = "Log";
export const every = 3; // seconds between refreshes; new log lines also trigger one

const linesMax = 500;
const levels = ["TRACE", "DEBUG", "INFO", "WARN", "ERROR"];
const signs = { WARN: "warn", ERROR: "bad", FATAL: "bad", PANIC: "bad" };

// stream holds the log lines received while the page is open, newest first, and the nodes' log levels.
// It is reset whenever the query changes.
let stream = {};

const identity = ({ node, time, message, fields }) => JSON.stringify([node, time, message, fields]);

function listen({ query, staying, soon }) {
	const levels = stream.node === query.node ? stream.levels : undefined; // a new filter mustn't remove the forms
	const now = stream = { staying, node: query.node, lines: [], silent: {}, count: 0, levels, levelsAt: 0 };
	let earlier = new Set(); // the lines of earlier connections; each connection begins with the kept warnings
	const add = (lines) => {
		// The kept warnings of a node may arrive late, so the time decides the order.
		const added = lines.map((l) => ({ ...l, key: now.count++, at: Date.parse(l.time) })).reverse();
		now.lines = [...added, ...now.lines].sort((a, b) => b.at - a.at).slice(0, linesMax);
	};
	const heard = ({ lines, gap, silent }) => {
		now.silent = silent;
		if (gap && lines.length > 0) add([{ time: lines[0].time, gap: "Some lines are missing here, because there were too many." }]);
		add(lines.filter((l) => !earlier.has(identity(l))));
		soon();
	};
	const changed = (error) => {
		if (error && !now.error && now.lines.length > 0) add([{ time: now.lines[0].time, gap: "The connection broke here, so lines may be missing." }]);
		if (!error) [earlier, now.silent] = [new Set(now.lines.map(identity)), {}];
		[now.error, now.isConnected] = [error, !error];
		soon();
	};
	follow("api/v1/log/live", { node: query.node, level: query.level, logger: query.logger, text: query.text }, heard, changed, staying);
}

const levelsFor = 5000; // ms for which the fetched log levels are reused

// refreshLevels fetches the log levels in the background, so that a slow member doesn't hold up the lines.
async function refreshLevels(now, { cluster, query, staying, soon }) {
	if (Date.now() - now.levelsAt < levelsFor) return;
	now.levelsAt = Infinity; // one request at a time
	const ask = (node) => getFromEach("api/v1/log-levels", {}, { cluster, query: { node }, signal: staying }).then(({ answers }) => answers, () => []);
	const [[own], nodes] = await Promise.all([ask(cluster.self), ask(query.node)]);
	Object.assign(now, { levels: { nodes: nodes.map((n) => ({ ...n, key: n.node })), writes: own?.writes }, levelsAt: now.hasChanged ? 0 : Date.now(), hasChanged: false });
	if (!staying.aborted) soon();
}

export function load(context) {
	if (stream.staying !== context.staying) listen(context);
	const { node } = context.query;
	// The node has just answered another request, so a stream that gets no answer has another cause.
	if (stream.error) throw stream.error.status ? stream.error : new Refused(502, "The stream of log lines doesn't arrive. A proxy must not buffer it.");
	if (node && stream.silent[node]) throw new Refused(502, stream.silent[node]);
	if (node && isGone(context.cluster, node)) throw new Refused(404, "there is no member " + node);
	refreshLevels(stream, context);
	return stream;
}

const written = (value) => (typeof value === "string" ? value : JSON.stringify(value));

function line(l, { cluster, query }) {
	if (l.gap) return h("li", { key: l.key, class: "soft" }, l.gap);
	const fields = Object.entries(l.fields).map(([name, value]) => [name, written(value)]);
	return h("li", { key: l.key, class: (signs[l.level] ?? "plainly") + "-line" },
		h("time", { datetime: l.time }, clock(l.time)),
		h("span", { class: "state level" }, signs[l.level] ? mark(signs[l.level]) : h("span", { class: "mark" }), l.level.toLowerCase()),
		h("div", { class: "said" }, h("span", {}, l.message),
			fields.filter(([, v]) => !v.includes("\n")).map(([name, value]) => h("span", { class: "field" }, h("span", { class: "soft" }, name, "="), value)),
			fields.filter(([, v]) => v.includes("\n")).map(([name, value]) => h("pre", { tabindex: "0", "aria-label": name }, value))),
		h("div", { class: "origin soft" }, !query.node && h("code", {}, cluster.short(l.node)),
			l.logger && h("button", { type: "button", class: "quiet", title: "Only this actor, and those below it", onclick: () => go({ logger: l.logger }) }, h("code", {}, readable(l.logger)))));
}

function filters({ query }) {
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

// change sets the log level on the given nodes, for the whole node or for the actor path logger.
async function change(nodes, logger, level, { staying, visit, look }) {
	const now = stream;
	visit.refusal = undefined;
	try {
		for (const node of nodes) await put("loglevel/troupe", { node, logger, level }, staying);
	} catch (error) {
		if (staying.aborted) return;
		visit.refusal = sentence(error.message);
	}
	// A request that is in progress may return the levels from before the change.
	if (now.levelsAt === Infinity) now.hasChanged = true;
	else now.levelsAt = 0;
	look();
}

// levelForm renders a selector of a level, and a button that passes the form's fields to apply. The
// selector alone changes nothing, because an arrow key would apply each level on the way.
function levelForm(label, chosen, apply, ...more) {
	const onsubmit = (event) => {
		event.preventDefault();
		apply(Object.fromEntries(new FormData(event.target)));
	};
	return h("form", { class: "row", onsubmit }, more,
		h("select", { name: "level", "aria-label": label }, [...new Set([...levels, "OFF", chosen])].map((l) => h("option", { value: l, selected: l === chosen }, l.toLowerCase()))),
		h("button", { "aria-label": `Set: ${label}` }, "Set"));
}

function switches(all, context) {
	const may = (n) => all.writes && n.writes;
	const own = all.nodes.flatMap((n) => Object.entries(n.paths).map(([path, level]) => ({ key: `${n.node} ${path}`, n, path, level })));
	const changeable = all.nodes.filter(may).map((n) => n.node);
	const ofNode = (n) => levelForm(`Level of ${n.node}`, n.level, ({ level }) => change([n.node], "", level, context));
	return [
		table("Levels of the nodes", [
			{ head: "Node", class: "first", cell: (n) => h("code", { title: n.node }, context.cluster.short(n.node)) },
			{ head: "Level", class: "n", cell: (n) => n.level.toLowerCase() },
			changeable.length > 0 && { head: "Change", class: "n", cell: (n) => may(n) && ofNode(n) },
		].filter(Boolean), all.nodes, "Unknown: no node has answered.", "plain"),
		own.length > 0 && table("Levels of actors", [
			{ head: "Actor", class: "first", cell: (r) => [h("code", {}, readable(r.path)), all.nodes.length > 1 && h("span", { class: "soft" }, " on ", context.cluster.short(r.n.node))] },
			{ head: "Level", class: "n", cell: (r) => [r.level.toLowerCase(), may(r.n) && h("button", { type: "button", class: "quiet", "aria-label": `Take back the level of ${r.path} on ${r.n.node}`, onclick: () => change([r.n.node], r.path, "DEFAULT", context) }, "Take back")] },
		], own, "", "plain"),
		changeable.length > 0 ? levelForm("Level of the actor", "DEBUG", ({ path, level }) => change(changeable, path.trim(), level, context),
			h("input", { name: "path", placeholder: "/user/…", "aria-label": "Path of an actor with a level of its own", required: true, pattern: "/.*", autocomplete: "off", spellcheck: "false" }))
			: all.nodes.length > 0 && needsWrites("change them"),
	];
}

export function view({ levels: all, lines, silent, isConnected }, context) {
	const { refusal } = context.visit;
	return [
		h("div", { class: "head" }, h("h1", {}, "Log"), nodePicker(context, "All nodes")),
		missing(Object.entries(silent).map(([node, error]) => ({ node, error }))), leftOut(context),
		h("div", { class: "split" },
			h("section", {}, filters(context),
				lines.length > 0 ? h("ol", { class: "events log", "aria-label": "Log, newest first" }, lines.map((l) => line(l, context)))
					: h("p", { class: "soft" }, isConnected ? "Nothing so far. Warnings and errors are kept; other lines appear here from now on." : "Connecting to the log.")),
			h("section", {}, h("h2", {}, "Log levels"),
				refusal && h("p", { class: "notice", role: "alert" }, refusal),
				all ? switches(all, context) : h("p", { class: "soft" }, "Loading"))),
	];
}
