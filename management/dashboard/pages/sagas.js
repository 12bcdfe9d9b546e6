// The page that lists sagas, and lets an operator act on parked ones.

import { get, put } from "../api.js";
import { h, mark, table } from "../dom.js";
import { count, plural, seconds } from "../format.js";
import { turner } from "./parts.js";

export const title = "Sagas";
export const every = 5;

const marks = { parked: "bad", running: "moving", waiting: "gone", compensating: "warn", completed: "good", compensated: "gone" };
const pageSize = 25;

let refusal = {}; // the path of the saga whose last change has failed, and why
let changing = false; // whether a change is under way

const pathOf = (type, id) => "api/v1/sagas/" + encodeURIComponent(id ? `${type}/${id}` : type);

// part is like get, but returns { refused } for an error response instead of throwing, so that the
// rest of the page is still shown.
const part = (path, query, signal) => get(path, query, signal).catch((error) => {
	if (!error.status) throw error;
	return { refused: error.message };
});

export async function load({ query, signal }) {
	const { types, limits = [], unasked } = await get("api/v1/sagas", {}, signal);
	const type = query.type ?? (types.find((t) => t.parked > 0) ?? types[0])?.name;
	const status = query.status ?? (types.find((t) => t.name === type)?.parked > 0 ? "parked" : "running");
	const [page, saga] = await Promise.all([
		type && part(pathOf(type), { status: status === "all" ? "" : status, after: query.after, limit: pageSize }, signal),
		type && query.id && part(pathOf(type, query.id), {}, signal),
	]);
	return { types, limits, unasked, type, status, page, saga };
}

// change sends an operation on a saga to the node. If question is given, the user must confirm it
// first.
async function change(saga, fields, question, { staying, look }) {
	if (changing || (question && !confirm(question))) return;
	const path = pathOf(saga.type, saga.id);
	[changing, refusal] = [true, {}];
	try {
		await put(path, fields, staying);
	} catch (error) {
		if (!staying.aborted) refusal = { path, text: error.message };
	}
	changing = false;
	look();
}

const state = (kind, text) => h("span", { class: "state" }, mark(kind), h("span", {}, text));
const status = (saga) => state(marks[saga.status] ?? "bad", saga.limit ? `${saga.status} (limit ${saga.limit})` : saga.status);
const time = (at) => at && h("time", { datetime: at }, new Date(at).toLocaleString("en-GB", { dateStyle: "medium", timeStyle: "medium" }));
const pair = (name, value) => value && [h("dt", {}, name), h("dd", {}, value)];

function link(text, chosen, choose) {
	const onclick = (event) => {
		event.preventDefault();
		choose();
	};
	return h("a", { href: "#", onclick, "aria-current": chosen ? "true" : undefined }, h("code", {}, text));
}

function health(type) {
	if (type.trouble) return state("bad", type.trouble);
	if (type.parked > 0) return state("bad", `${count(type.parked)} parked`);
	return type.overdue > 0 ? state("warn", `${plural(type.overdue, "step")} overdue`) : state("good", "none parked");
}

const bounds = (limit) => [
	limit.total > 0 && `${count(limit.total)} at once`,
	limit.perKey > 0 && `${count(limit.perKey)} per key`,
	limit.starts > 0 && `${count(limit.starts)} per ${seconds(limit.periodSeconds)} (${count(limit.recentStarts)} used)`,
].filter(Boolean).join(", ");

// The numbers of a limit that didn't answer are unknown, so its row shows only the reason.
const limitTable = (limits) => table("Limits", [
	{ head: "Limit", class: "first", cell: (l) => h("code", {}, l.name) },
	{ head: "Bounds", class: "long", cell: (l) => (l.trouble ? state("bad", l.trouble) : bounds(l)) },
	{ head: "In use", class: "n", cell: (l) => (l.trouble ? "–" : count(l.inUse)) },
	{ head: "Waiting", class: "n", cell: (l) => (l.trouble ? "–" : count(l.waiting)) },
	{ head: "Longest wait", class: "n", cell: (l) => (l.waiting > 0 ? seconds(l.longestWaitSeconds) : "–") },
], limits.map((l) => ({ ...l, key: l.name })));

function actions(saga, context) {
	const parked = saga.status === "parked", name = `${saga.type} ${saga.id}`;
	const button = (text, fields, question) => h("button", { type: "button", key: text, name: fields.operation, onclick: () => change(saga, fields, question, context) }, text);
	const offered = [
		parked && button("Retry", { operation: "Retry" }),
		parked && saga.step && button("Skip step", { operation: "Skip", step: saga.step }, `Continue ${name} as if step ${saga.step}, or its compensation, had been carried out?`),
		saga.inDoubt && button("Compensate", { operation: "Compensate" }, `Compensate the steps of ${name}? If its last step has taken effect, that effect remains.`),
		!saga.inDoubt && !saga.cause && saga.status !== "completed" && button("Cancel saga", { operation: "Cancel" }, `Compensate the steps of ${name}? It will never complete.`),
	].filter(Boolean);
	if (offered.length === 0) return null;
	return saga.writes ? h("div", { class: "row" }, offered) : h("p", { class: "soft" }, "Changes need Writes in management.Config.");
}

const event = (e) => h("li", {},
	h("div", { class: "head" }, h("strong", {}, e.kind), e.step && h("code", {}, e.step), h("span", { class: "soft" }, time(e.time))),
	e.error && h("p", { class: "soft" }, e.error));

function detail(saga, context) {
	const { query, go } = context;
	return h("aside", { class: "card", "aria-label": "Saga" },
		h("div", { class: "head" }, h("h2", {}, h("code", {}, query.id)), h("button", { type: "button", class: "quiet", onclick: () => go({ id: undefined }) }, "Close")),
		saga.refused ? h("p", {}, state("bad", saga.refused)) : [
			h("dl", { class: "pairs" }, pair("Status", status(saga)), pair("Step", saga.step && h("code", {}, saga.step)), pair("Steps", saga.steps.join(", ")),
				pair("Path", saga.path?.join(" → ")), pair("Error", saga.error), pair("Cause", saga.cause), pair("Wakes", time(saga.wake)), pair("Deadline", time(saga.deadline))),
			actions(saga, context),
			refusal.path === pathOf(saga.type, saga.id) && h("p", { class: "notice", role: "alert" }, refusal.text),
			saga.state === undefined ? h("p", { class: "soft" }, "The state needs Journal in management.Config.") : h("pre", { tabindex: "0", "aria-label": "State" }, JSON.stringify(saga.state, null, 2)),
			h("ol", { class: "stored", "aria-label": "Events, newest first" }, saga.history.toReversed().map(event)),
		]);
}

function list({ type, status: chosen, page }, context) {
	const { query } = context;
	const go = (change) => context.go({ type, status: chosen, ...change }); // pin type and status, whose defaults may change at a refresh
	const find = (event) => {
		event.preventDefault();
		go({ id: event.target.elements.saga.value });
	};
	return h("section", {},
		h("div", { class: "head" }, h("h2", {}, h("code", {}, type)),
			h("label", {}, "Status ", h("select", { onchange: (event) => go({ status: event.target.value, after: undefined }) },
				[...Object.keys(marks), "all"].map((s) => h("option", { value: s, selected: s === chosen }, s))))),
		h("form", { class: "row", onsubmit: find },
			h("input", { name: "saga", placeholder: "Id of a saga", "aria-label": "Id of a saga", autocomplete: "off", spellcheck: "false" }), h("button", {}, "Show")),
		page.refused ? h("p", { class: "notice" }, page.refused) : table("Sagas", [
			{ head: "Id", class: "first", cell: (s) => link(s.id, s.id === query.id, () => go({ id: s.id })) },
			{ head: "Status", cell: status },
			{ head: "Step", cell: (s) => h("code", {}, s.step ?? "–") },
			{ head: "Updated", cell: (s) => time(s.updated) },
			{ head: "Error", class: "long", cell: (s) => s.error ?? s.cause ?? "–" },
		], page.sagas.map((s) => ({ ...s, key: s.id, class: s.id === query.id ? "chosen" : undefined })),
		page.next ? "None on this page." : chosen === "all" ? "There are no sagas." : `No saga is ${chosen}.`),
		turner({ query, go }, "after", page.next));
}

export function view(data, context) {
	const { types, limits, unasked, type, saga } = data;
	return [
		h("div", { class: "head" }, h("h1", {}, "Sagas")),
		unasked.map(({ node, error }) => h("p", { class: "notice", key: node }, error)),
		table("Types of sagas", [
			{ head: "Type", class: "first", cell: (t) => link(t.name, t.name === type, () => context.go({ type: t.name, status: undefined, after: undefined, id: undefined })) },
			{ head: "State", class: "long", cell: health },
			{ head: "In memory", class: "n", cell: (t) => count(t.inMemory) },
			{ head: "Started", class: "n", cell: (t) => count(t.started) },
			{ head: "Completed", class: "n", cell: (t) => count(t.completed) },
			{ head: "Compensated", class: "n", cell: (t) => count(t.compensated) },
			{ head: "Failed attempts", class: "n", cell: (t) => count(t.failedAttempts) },
		], types.map((t) => ({ ...t, key: t.name })), "No node runs sagas."),
		limits.length > 0 && h("section", { key: "limits" }, h("h2", {}, "Limits"), limitTable(limits)),
		type && h("div", { class: saga ? "split detailed" : "" }, list(data, context), saga && detail(saga, context)),
	];
}
