// The page that shows one entity's host, state and event history.

import { get } from "../api.js";
import { changes } from "../changes.js";
import { h, stated, table } from "../dom.js";
import { count, moment, plural, visibly } from "../format.js";
import { go, hrefOf } from "../route.js";
import { entityLink, entityOf, entityPath, withRefs } from "./parts.js";

export const title = "Entity";
export const every = 4;

const eventsMax = 25;
const changesMax = 50;
const previewMax = 160; // length at which previews of values and events are truncated

export async function load({ query, signal }) {
	const { type, id, at, before } = query;
	if (!type || !id) return {};
	const read = (parameters) => get(entityPath(type, id), { limit: eventsMax, ...parameters }, signal);
	try {
		const entity = await read({ include: "all", at, before }), seq = Number(at);
		if (!at) return { entity };
		if (!entity.history.highest) return { entity: await read({ include: "all" }) }; // there is no event to select
		// A link may select an event that isn't on the newest page. Load a page centred on that
		// event. If large events fill the page before it is reached, load the page on which it is the
		// newest event.
		let page = before;
		for (const later of [Math.floor(eventsMax / 2), 0]) {
			if (before || seq >= (entity.history.earlier ?? 0)) break;
			page = String(seq + later + 1);
			entity.history = (await read({ include: "history", before: page })).history;
		}
		return { entity, page, previous: await stateBefore(seq, entity, read) };
	} catch (error) {
		if (error.status !== 400 && error.status !== 404) throw error;
		return { refused: error.status === 404 ? `No such entity: ${error.message}` : error.message };
	}
}

// stateBefore fetches the entity's state before event seq, for comparison. It returns undefined if
// there is no later state to compare with, and {} for the first event, before which the API has no
// state.
async function stateBefore(seq, { stored, history }, read) {
	if (stored.error || stored.deleted || !stored.seq) return undefined;
	const index = history.events.findIndex((e) => e.seq === seq); // -1 if the event is on another page of the history
	const at = index > 0 ? history.events[index - 1].seq : seq - 1;
	return at > 0 ? (await read({ include: "state", at })).stored : {};
}

let revealed = null; // the element of the selected event, once it has been scrolled to

// drawn scrolls to the selected event. It does so only once, so that a refresh doesn't undo the
// user's scrolling, and not at all if the user has just clicked the event.
export function drawn(main) {
	const chosen = main.querySelector(".history .chosen");
	if (chosen && chosen !== revealed && !chosen.contains(document.activeElement)) {
		const list = chosen.parentNode;
		list.scrollTop = chosen.offsetTop - Math.max(0, list.clientHeight - chosen.offsetHeight) / 2;
		chosen.scrollIntoView({ block: "nearest" });
	}
	revealed = chosen;
}

const preview = (text) => (text.length > previewMax ? text.slice(0, previewMax) + "…" : text);
const warning = (text, kind = "warn") => text && h("p", {}, stated(kind, text));
const soft = (...text) => h("p", { class: "soft" }, text);
const time = (at) => at && h("time", { datetime: at }, moment(at));
const json = (value, label) => h("pre", { tabindex: "0", "aria-label": label }, JSON.stringify(value, null, 2));

function finder({ look, visit }) {
	const submit = (event) => {
		event.preventDefault();
		const input = event.target.elements.entity, found = entityOf(input.value);
		visit.unreadable = found ? "" : input.value;
		if (!found) return look();
		input.value = "";
		go({ ...found, at: undefined, before: undefined });
		look();
	};
	const label = "Type and id, such as trip 42, or a path";
	return h("section", { key: "finder" },
		h("form", { class: "row", onsubmit: submit }, h("input", { name: "entity", placeholder: label, "aria-label": label, autocomplete: "off", spellcheck: "false" }), h("button", {}, "Show")),
		visit.unreadable && h("p", { class: "notice", role: "alert" }, h("code", {}, visit.unreadable), " names no entity. Enter its type and its id, or its path."));
}

function host({ type, id, shard, host: { node, actor, error } }) {
	const where = h("code", {}, node);
	if (error) return stated("warn", node ? ["On ", where, ": "] : "The host is unknown: ", withRefs(error));
	if (!actor) return stated("gone", node ? [`Doesn't run. Its shard ${shard} is on `, where] : `Doesn't run, and its shard ${shard} has no host`);
	const link = h("a", { href: hrefOf("actors", { node, path: actor.path }), "aria-label": `The actor of ${type} ${id}` }, "Actor");
	return stated("good", "Runs on ", where, ` in shard ${shard}, with ${plural(actor.waiting, "message")} waiting · `, link);
}

function stored({ seq, deleted, state, notes, error }, { query }) {
	return h("section", { "aria-label": "Stored state" },
		h("div", { class: "head" }, h("h2", {}, query.at ? `State after event ${query.at}` : "Stored state"),
			query.at ? h("button", { type: "button", class: "link", name: "latest", onclick: () => go({ at: undefined }) }, "Show the latest") : seq > 0 && h("span", { class: "soft" }, `after event ${seq}`)),
		error ? warning(error) : deleted ? soft("The entity has deleted its data.") : seq > 0 ? json(state ?? null, "State") : soft("Nothing is stored."),
		notes?.map((note) => warning(note)));
}

function changed(previous, current, at) {
	const section = (...content) => h("section", { key: "changes" }, h("h2", {}, `Changed by event ${at}`), content);
	if (previous.error) return section(warning(`The state before this event can't be read: ${previous.error}`));
	const isFirst = previous.state === undefined, state = current.state ?? null;
	const empty = state?.constructor === Object ? {} : undefined; // so that each field gets its own row
	const all = changes(isFirst ? empty : previous.state, state);
	const value = (v, kind) => (v === undefined ? h("span", { class: "soft" }, "–") : h("code", { class: kind }, preview(JSON.stringify(v))));
	return section(
		isFirst && soft("Nothing was stored before this event, so the whole state is new."),
		table("Changes", [
			{ head: "Field", cell: (c) => (c.path ? h("code", {}, c.path) : "the whole state") },
			{ head: "Before", cell: (c) => value(c.before, "soft") },
			{ head: "After", cell: (c) => value(c.after) },
		], all.slice(0, changesMax), "Nothing has changed in the visible state.", "plain changes"),
		all.length > changesMax && soft(`These are the first ${changesMax} of ${count(all.length)} changes.`),
		(previous.notes || current.notes) && soft("Parts of the state aren't shown, so this list may be incomplete."));
}

function inMemory(actor, { highest }) {
	if (!actor || (actor.state === undefined && !actor.stateError && highest > 0)) return null;
	return h("section", {}, h("h2", {}, "State in memory"), warning(actor.stateError),
		actor.state !== undefined ? json(actor.state, "State in memory") : !actor.stateError && soft("It shows here if the entity has a method ", h("code", {}, "Inspect"), "."),
		actor.stateNotes?.map((note) => warning(note)));
}

function event(e, { query }) {
	const chosen = String(e.seq) === query.at, text = JSON.stringify(e.event) ?? "";
	return h("li", { key: e.seq, class: chosen ? "chosen" : undefined },
		h("button", { type: "button", name: `event-${e.seq}`, "aria-pressed": String(chosen), onclick: () => go({ at: chosen ? undefined : e.seq, before: query.before }) },
			h("strong", {}, `${e.seq}`), h("code", {}, e.name), h("span", { class: "soft" }, time(e.time)),
			!chosen && h("code", { class: "preview soft" }, preview(text))),
		e.eventError ? warning(e.eventError) : chosen && json(e.event, `Event ${e.seq}`));
}

function history({ events, highest, earlier, deleted, error }, context) {
	const { query } = context;
	return h("section", {},
		h("div", { class: "head" }, h("h2", {}, "History"), events.length > 0 && soft("Select an event to see what it changed.")),
		warning(error),
		events.length > 0 ? h("ol", { class: "history short", key: query.before ?? "newest", "aria-label": "Events, newest first" }, events.toReversed().map((e) => event(e, context)))
			: !error && !deleted && soft(highest ? "No events on this page." : "No events."),
		deleted && soft(`The events up to ${deleted} are deleted.`),
		(earlier || query.before) && h("div", { class: "row" },
			query.before && h("button", { type: "button", name: "newest", onclick: () => go({ before: undefined, at: undefined }) }, "Newest events"),
			earlier && h("button", { type: "button", name: "earlier", onclick: () => go({ before: earlier }) }, "Earlier events")));
}

const period = (s) => [[86400, "day"], [3600, "hour"], [60, "minute"]].filter(([unit]) => s % unit === 0).map(([unit, name]) => plural(s / unit, name))[0] ?? `${s} s`;

function reminders({ reminders: all, total, error }) {
	return h("section", {},
		h("div", { class: "head" }, h("h2", {}, "Reminders"), total > all.length && soft(`the next ${count(all.length)} of ${count(total)}`)),
		warning(error) || table("Reminders", [
			{ head: "Name", class: "first id", cell: (r) => h("code", {}, r.name) },
			{ head: "Due", cell: (r) => time(r.due) },
			{ head: "Repeats", cell: (r) => (r.cron ? h("code", {}, `${r.cron} ${r.zone ?? ""}`) : r.everySeconds ? `every ${period(r.everySeconds)}` : "no") },
			{ head: "State", class: "long", cell: (r) => (r.failures ? stated("bad", `${plural(r.failures, "failed delivery", "failed deliveries")}, the next at `, time(r.attempt)) : stated("good", "set")) },
		], all, "No reminders."));
}

function stuck({ messages, notes }, own) {
	const party = (name) => (name === own ? "this entity" : entityLink(name));
	return h("section", {}, h("h2", {}, "Stuck messages"),
		table("Stuck messages", [
			{ head: "Command", class: "first id", cell: (m) => h("code", {}, m.command) },
			{ head: "From", class: "id", cell: (m) => party(m.from) },
			{ head: "To", class: "id", cell: (m) => party(m.to) },
			{ head: "Sent", cell: (m) => time(m.time) },
			{ head: "Cause", class: "long", cell: (m) => (m.cause ? stated("bad", m.cause) : stated("moving", "the receiver is slow, or is catching up")) },
		], messages, notes ? "Unknown: the search was incomplete, and found none." : "No stuck messages."),
		notes?.map((note) => warning(note)));
}

// isUnknown reports whether the entity doesn't appear to exist: the reads succeeded, but found no
// running actor, stored data, reminders or stuck messages.
function isUnknown({ host, stored, history, reminders, stuck }) {
	const failed = [host, stored, history, reminders].some((part) => part.error);
	return !failed && !host.runs && !history.highest && !stored.seq && !reminders.total && stuck.messages.length === 0;
}

function details({ entity, previous, page }, context) {
	if (isUnknown(entity)) {
		return [
			h("p", { class: "notice", role: "status" }, "There is no such entity: ", h("code", {}, visibly(`${entity.type}/${entity.id}`)), " isn't running, and has stored nothing. Check the id, which is case-sensitive."),
			entity.stuck.notes?.map((note) => warning(note)),
		];
	}
	const shown = entity.source.showsEvents && (entity.history.highest > 0 || entity.history.error);
	return [
		h("p", { key: "host" }, host(entity)),
		h("div", { key: `${entity.type}/${entity.id}`, class: shown ? "pair past" : "past" },
			h("div", { class: "side" }, inMemory(entity.host.actor, entity.history), previous && changed(previous, entity.stored, context.query.at), stored(entity.stored, context)),
			shown && history(entity.history, { ...context, query: { before: page, ...context.query } })),
		reminders(entity.reminders),
		stuck(entity.stuck, `${entity.type}/${entity.id}`),
	];
}

export function view(data, context) {
	const { entity, refused } = data, { type, id } = context.query;
	return [
		h("div", { class: "head finding" }, h("h1", { class: "id" }, type && id ? [h("span", { class: "soft" }, type), " ", h("bdi", {}, visibly(id))] : "Entity"), finder(context)),
		refused ? h("p", { class: "notice" }, refused) : entity ? details(data, context) : soft("This page shows the host, the state, the history, the reminders and the stuck messages of one entity. It doesn't start the entity."),
	];
}
