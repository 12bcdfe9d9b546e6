// The page that lists sagas, and lets an operator act on parked ones.

import { get, put, unless } from "../api.js";
import { h, stated, table } from "../dom.js";
import { count, plural, seconds, sentence, visibly } from "../format.js";
import { go } from "../route.js";
import { missing, needsWrites, none, rowLink, turner } from "./parts.js";

export const title = "Sagas";
export const every = 4;

const marks = { parked: "bad", running: "moving", waiting: "gone", compensating: "warn", completed: "good", compensated: "gone" };
const pageSize = 25;

let changing = false; // whether a change is under way

const pathOf = (type, id) => "api/v1/sagas/" + encodeURIComponent(id ? `${type}/${id}` : type);

// part is like get, but returns { refused } for an error response instead of throwing, so that the
// rest of the page is still shown.
const part = (path, query, signal) => get(path, query, signal).catch(unless([400, 404, 409, 500, 501, 502, 503, 504], (error) => ({ refused: error.message })));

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
async function change(saga, fields, question, { staying, visit, look }) {
	if (changing || (question && !confirm(question))) return;
	[changing, visit.refusal] = [true, undefined];
	try {
		await put(pathOf(saga.type, saga.id), fields, staying);
	} catch (error) {
		if (!staying.aborted) visit.refusal = sentence(error.message);
	}
	changing = false;
	look();
}

const status = (saga) => stated(marks[saga.status] ?? "bad", saga.limit ? `${saga.status} (limit ${saga.limit})` : saga.status);
const time = (at) => at && h("time", { datetime: at }, new Date(at).toLocaleString("en-GB", { dateStyle: "medium", timeStyle: "medium" }));
const pair = (name, value) => value && [h("dt", {}, name), h("dd", {}, value)];

function health(type, unasked) {
	if (type.trouble) return stated("bad", type.trouble);
	if (type.parked > 0) return stated("bad", `${count(type.parked)} parked`);
	if (type.overdue > 0) return stated("warn", `${plural(type.overdue, "step")} overdue`);
	return unasked.length > 0 ? stated("gone", "unknown, because nodes are missing") : stated("good", "none parked");
}

const bounds = (limit) => [
	limit.total > 0 && `${count(limit.total)} at once`,
	limit.perKey > 0 && `${count(limit.perKey)} per key`,
	limit.starts > 0 && `${count(limit.starts)} per ${seconds(limit.periodSeconds)} (${count(limit.recentStarts)} used)`,
].filter(Boolean).join(", ");

// The numbers of a limit that didn't answer are unknown, so its row shows only the reason.
const limitTable = (limits) => table("Limits", [
	{ head: "Limit", class: "first", cell: (l) => h("code", {}, l.name) },
	{ head: "Bounds", class: "long", cell: (l) => (l.trouble ? stated("bad", l.trouble) : bounds(l)) },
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
	return saga.writes ? h("div", { class: "row" }, offered) : needsWrites("change a saga");
}

const event = (e) => h("li", {},
	h("div", { class: "head" }, h("strong", {}, e.kind), e.step && h("code", {}, e.step), h("span", { class: "soft" }, time(e.time))),
	e.error && h("p", { class: "soft" }, e.error));

function detail(saga, context) {
	const { query, visit } = context;
	return h("aside", { class: "card", "aria-label": "Saga" },
		h("div", { class: "head" }, h("h2", {}, h("code", {}, visibly(query.id))), h("button", { type: "button", class: "quiet", onclick: () => go({ id: undefined }) }, "Close")),
		saga.refused ? h("p", {}, stated("bad", saga.refused)) : [
			h("dl", { class: "pairs" }, pair("Status", status(saga)), pair("Step", saga.step && h("code", {}, saga.step)), pair("Steps", saga.steps.join(", ")),
				pair("Path", saga.path?.join(" → ")), pair("Error", saga.error), pair("Cause", saga.cause), pair("Wakes", time(saga.wake)), pair("Deadline", time(saga.deadline))),
			actions(saga, context),
			visit.refusal && h("p", { class: "notice", role: "alert" }, visit.refusal),
			saga.state === undefined ? h("p", { class: "soft" }, "The state is hidden, because the node shows no stored data. The dashboard of a member that has a store shows it.") : h("pre", { tabindex: "0", "aria-label": "State" }, JSON.stringify(saga.state, null, 2)),
			h("ol", { class: "stored", "aria-label": "Events, newest first" }, saga.history.toReversed().map(event)),
		]);
}

function list({ type, status: chosen, page }, context) {
	const { query } = context;
	const pinned = { type, status: chosen }; // their defaults may change at a refresh
	const find = (event) => {
		event.preventDefault();
		go({ ...pinned, id: event.target.elements.saga.value });
	};
	return h("section", {},
		h("div", { class: "head" }, h("h2", {}, h("code", {}, type)),
			h("label", {}, "Status ", h("select", { onchange: (event) => go({ type, status: event.target.value, after: undefined }) },
				[...Object.keys(marks), "all"].map((s) => h("option", { value: s, selected: s === chosen }, s))))),
		h("form", { class: "row", onsubmit: find },
			h("input", { name: "saga", placeholder: "Id of a saga", "aria-label": "Id of a saga", autocomplete: "off", spellcheck: "false" }), h("button", {}, "Show")),
		page.refused ? h("p", { class: "notice" }, page.refused) : table("Sagas", [
			{ head: "Id", class: "first", cell: (s) => rowLink(visibly(s.id), { ...pinned, id: s.id }, s.id === query.id) },
			{ head: "Status", cell: status },
			{ head: "Step", cell: (s) => h("code", {}, s.step ?? "–") },
			{ head: "Updated", cell: (s) => time(s.updated) },
			{ head: "Error", class: "long", cell: (s) => s.error ?? s.cause ?? "–" },
		], page.sagas.map((s) => ({ ...s, key: s.id, class: s.id === query.id ? "chosen" : undefined })),
		page.next ? "None on this page." : chosen === "all" ? "There are no sagas." : `No saga is ${chosen}.`),
		turner(context, "after", page.next, pinned));
}

export function view(data, context) {
	const { types, limits, unasked, type, saga } = data;
	return [
		h("div", { class: "head" }, h("h1", {}, "Sagas")),
		missing(unasked),
		table("Types of sagas", [
			{ head: "Type", class: "first", cell: (t) => rowLink(t.name, { type: t.name, status: undefined, after: undefined, id: undefined }, t.name === type) },
			{ head: "State", class: "long", cell: (t) => health(t, unasked) },
			{ head: "In memory", class: "n", cell: (t) => count(t.inMemory) },
			{ head: "Started", class: "n", cell: (t) => count(t.started) },
			{ head: "Completed", class: "n", cell: (t) => count(t.completed) },
			{ head: "Compensated", class: "n", cell: (t) => count(t.compensated) },
			{ head: "Failed attempts", class: "n", cell: (t) => count(t.failedAttempts) },
		], types.map((t) => ({ ...t, key: t.name })), none("No node runs sagas.", unasked)),
		limits.length > 0 && h("section", { key: "limits" }, h("h2", {}, "Limits"), limitTable(limits)),
		type && h("div", { class: saga ? "split detailed" : "" }, list(data, context), saga && detail(saga, context)),
	];
}
