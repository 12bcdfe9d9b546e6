// The page that shows a node's Go runtime statistics, and records profiles.

import { download, get } from "../api.js";
import { h, line, mark, table } from "../dom.js";
import { bytes, count, plural, rate, seconds, sentence } from "../format.js";
import { read, top, tree } from "../profile.js";
import { flame } from "./flame.js";
import { nodePicker } from "./parts.js";

export const title = "Runtime";
export const every = 2;

const samplesMax = 90;
const pause = 15000; // a gap of this many ms between samples resets the sparklines
let samples = [];

export async function load({ cluster, query, signal }) {
	const node = query.node ?? cluster.self;
	const now = { ...await get("api/v1/runtime", { node }, signal), node, at: Date.now() };
	const last = samples.at(-1);
	if (last && (last.node !== node || now.at - last.at > pause || now.collections < last.collections)) samples = [];
	samples.push({ ...now, ...rates(samples.at(-1), now) });
	if (samples.length > samplesMax) samples.shift();
	return { first: samples.length === 1, now: samples.at(-1) };
}

function rates(before, after) {
	const time = before ? (Date.parse(after.time) - Date.parse(before.time)) / 1000 : 0;
	if (time <= 0) return {};
	const per = (name) => (after[name] - before[name]) / time;
	return { allocating: per("allocatedBytes"), busy: after.busySeconds ? per("busySeconds") : undefined, collects: per("collections") };
}

const percent = (part) => (part === undefined ? "–" : `${(part * 100).toFixed(part < 0.1 ? 1 : 0)} %`);

function figure(name, value, note, sample) {
	return h("div", { class: "figure" }, h("dt", {}, name), h("dd", {}, h("strong", {}, value), h("span", { class: "soft" }, note), line(samples.map((s) => s[sample]).filter((v) => v !== undefined))));
}

const figures = (now) => h("dl", { class: "figures" },
	figure("Goroutines", count(now.goroutines), `${count(now.runnable)} wait for a processor`, "goroutines"),
	figure("Processors in use", now.busy === undefined ? "–" : now.busy.toFixed(1), `of ${now.maxProcs}`, "busy"),
	figure("Heap", bytes(now.heapBytes), `collected at ${bytes(now.heapGoalBytes)}`, "heapBytes"),
	figure("Allocated", now.allocating === undefined ? "–" : bytes(now.allocating), "a second", "allocating"),
	figure("Garbage collection", percent(now.collectShare), `of processor time, ${rate(now.collects)} runs a second`, "collects"));

function limits(now) {
	const none = "no limit";
	const wide = now.groupProcessors > 0 && now.maxProcs > Math.ceil(now.groupProcessors);
	const full = now.groupMemory > 0 && (now.memoryLimit === 0 || now.memoryLimit > now.groupMemory);
	return table("Limits", [
		{ head: "", class: "first", cell: (r) => r.key },
		{ head: "In use", class: "n", cell: (r) => r.used },
		{ head: "Go's limit", class: "n", cell: (r) => [r.odd && mark("warn"), " ", r.own] },
		{ head: "Control group", class: "n", cell: (r) => r.group },
		{ head: "", class: "long", cell: (r) => r.odd },
	], [
		{ key: "Processors", used: now.busy?.toFixed(1) ?? "–", own: `GOMAXPROCS ${now.maxProcs}`, group: now.groupProcessors ? now.groupProcessors.toFixed(1) : `${none} (${now.processors} exist)`,
			odd: wide && "Go uses more processors than the group may keep busy, so the system stops the process now and then." },
		{ key: "Memory", used: bytes(now.totalBytes), own: now.memoryLimit ? `GOMEMLIMIT ${bytes(now.memoryLimit)}` : "no GOMEMLIMIT", group: now.groupMemory ? bytes(now.groupMemory) : none,
			odd: full && "Go doesn't know the limit of the group, at which the system kills the process." },
	]);
}

// kinds describes each kind of profile. long is set if it records over a period. skip matches the
// functions whose samples are attributed to their callers, such as Go's own waiting functions.
const waiting = (name) => /^(runtime|sync|internal\/[\w/]+|time)\./.test(name);
const kinds = {
	cpu: { about: "where processor time goes", long: true, skip: () => false },
	heap: { about: "who has allocated the memory in use", skip: (name) => name.startsWith("runtime.") },
	goroutine: { about: "where goroutines are", skip: waiting },
	mutex: { about: "who holds locks that others wait for", long: true, skip: waiting },
	block: { about: "where goroutines wait", long: true, skip: waiting },
	trace: { about: "all that the scheduler does, for go tool trace", long: true },
};
const topMax = 25;

const chosen = { kind: "cpu", length: 10 };
let recorded = null; // the last profile, or the one that is being recorded

async function record(node, { staying, visit, look }) {
	const { kind, length } = chosen;
	if (recorded?.file) URL.revokeObjectURL(recorded.file);
	const own = recorded = { kind, node, length: kinds[kind].long ? length : 0, began: Date.now() };
	visit.refusal = undefined;
	look();
	try {
		const blob = await download("api/v1/profiles/" + kind, { node, seconds: length }, own.length, staying);
		own.file = URL.createObjectURL(blob);
		own.size = blob.size;
		if (kinds[kind].skip) {
			const profile = await read(blob);
			own.unit = profile.unit;
			own.sum = profile.samples.reduce((sum, s) => sum + s.value, 0);
			own.top = top(profile, kinds[kind].skip, topMax);
			own.calls = own.closer = tree(profile);
		}
	} catch (error) {
		recorded = null;
		visit.refusal = staying.aborted ? "The recording ended when you left the page." : sentence(error.message);
	}
	if (!staying.aborted) look();
}

const amount = (n, unit) => ({ nanoseconds: () => seconds(n / 1e9), bytes: () => bytes(n) }[unit] ?? (() => count(n)))();

// calls draws the flame graph of the recorded profile own. Clicking a function zooms in on it.
function calls(own, look) {
	const choose = (f) => {
		own.closer = f;
		look();
	};
	const graph = own.calls && flame(own.closer, (n) => amount(n, own.unit), choose);
	return graph && [
		h("p", { class: "soft" }, "Each function is as wide as its share, with what it calls below it. Those of Go itself are grey. ",
			own.closer === own.calls ? "Click one to see it closer." : h("button", { type: "button", onclick: () => choose(own.calls) }, "Show all")),
		graph,
	];
}

function result(own, look) {
	const { kind, node, length, began, file, size, unit, sum, top: list } = own;
	if (!file) return h("p", { class: "state", role: "status" }, mark("moving"), `Recording ${kind} of ${node}`, length > 0 && `, ${Math.max(0, Math.ceil(length - (Date.now() - began) / 1000))} s left`);
	const name = `${kind}-${node.replaceAll(/[^\w.-]/g, "_")}${kind === "trace" ? ".trace" : ".pprof"}`;
	return [
		h("p", { role: "status" }, h("a", { href: file, download: name }, "Save ", name), h("span", { class: "soft" }, ` ${bytes(size)}, for `, h("code", {}, kind === "trace" ? "go tool trace" : "go tool pprof"))),
		calls(own, look),
		list && table(`Functions by ${kind}`, [
			{ head: "Function", class: "first long", cell: (f) => h("code", {}, f.name) },
			{ head: "Itself", class: "n", cell: (f) => amount(f.own, unit) },
			{ head: "", class: "n", cell: (f) => percent(f.own / sum) },
			{ head: "With what it calls", class: "n", cell: (f) => amount(f.total, unit) },
		], list.map((f) => ({ ...f, key: f.name })), "Nothing was recorded in this time."),
	];
}

function profiles(node, context) {
	const busy = recorded && !recorded.file;
	const submit = (event) => {
		event.preventDefault();
		record(node, context);
	};
	const choose = (event) => (chosen[event.target.name] = event.target.value);
	return h("section", {}, h("h2", {}, "Profile"),
		h("form", { class: "filters", onsubmit: submit },
			h("select", { name: "kind", "aria-label": "Kind of profile", onchange: choose }, Object.entries(kinds).map(([kind, { about }]) => h("option", { value: kind, selected: kind === chosen.kind }, `${kind}: ${about}`))),
			h("select", { name: "length", "aria-label": "Length", onchange: choose }, [1, 5, 10, 30, 60].map((s) => h("option", { value: s, selected: s === Number(chosen.length) }, plural(s, "second")))),
			h("button", { disabled: busy }, "Record")),
		context.visit.refusal && h("p", { class: "notice", role: "alert" }, context.visit.refusal),
		recorded && result(recorded, context.look));
}

export function view({ now }, context) {
	return [
		h("div", { class: "head" }, h("h1", {}, "Runtime"), h("p", { class: "soft" }, now.version, now.gogc < 0 ? ", GOGC off" : `, GOGC ${now.gogc} %`), nodePicker(context)),
		figures(now),
		h("section", {}, h("h2", {}, "Limits"), limits(now)),
		profiles(now.node, context),
	];
}
