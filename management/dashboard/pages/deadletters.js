// The page that shows the messages that were not delivered, why, and what to do.

import { get, getFromEach } from "../api.js";
import { isGone } from "../cluster.js";
import { h, mark, table } from "../dom.js";
import { clock, count } from "../format.js";
import { leftOut, missing, nodePicker, none, refLink } from "./parts.js";

export const title = "Dead letters";
export const every = 1;

const rowsMax = 200;
const towardsMax = 5;
let explained; // the explanation of each reason, by its name

export async function load(context) {
	explained ??= new Map((await get("api/v1/dead-letter-reasons", {}, context.signal)).reasons.map((r) => [r.name, r]));
	const { answers, unasked } = await getFromEach("api/v1/dead-letters", { limit: context.query.node ? 1000 : 200 }, context);
	return {
		unasked,
		reasons: totals(answers.map((a) => a.counts)).map(([key, total]) => ({ ...explained.get(key), key, total, towards: totals(answers.map((a) => a.towards[key] ?? {})) })),
		groups: group(answers.flatMap((a) => a.letters.map((l) => ({ ...l, node: a.node, ...otherEnd(l, a.node) })))),
	};
}

// totals adds up objects of counts, and returns [name, count] pairs, largest first.
function totals(all) {
	const sums = new Map();
	for (const [name, n] of all.flatMap(Object.entries)) sums.set(name, (sums.get(name) ?? 0) + n);
	return [...sums].sort(([, a], [, b]) => b - a);
}

// otherEnd returns the other node that a dead letter involves, if node, which has recorded it, was
// sending to that node or receiving from it.
function otherEnd({ to, from = "" }, node) {
	const [receiver, sender] = [to, from].map((ref) => ref.match(/^\w+:\/\/[^@/]*@([^/]+)/)?.[1] ?? node);
	return receiver !== node ? { other: receiver, isOutgoing: true } : sender !== node ? { other: sender } : {};
}

// group merges dead letters with the same message type, recipient, reason and nodes into one row.
// All asks with the same description count as one recipient, because their rows would look alike.
function group(letters) {
	const groups = new Map();
	for (const l of letters.sort((a, b) => Date.parse(b.time) - Date.parse(a.time))) {
		const key = [l.reason, l.message, l.toDescription ?? l.to, l.node, l.other, l.failedNode].join(" ");
		if (!groups.has(key)) groups.set(key, { ...l, key, times: 0 });
		groups.get(key).times++;
	}
	return [...groups.values()].slice(0, rowsMax);
}

// member renders a node's address, and marks the node if it has failed.
function member(node, cluster) {
	const failure = isGone(cluster, node) ? "removed" : cluster.unreachable.has(node) && "unreachable";
	return [h("code", {}, node), failure && h("span", { class: "tag" }, mark("warn"), " ", failure)];
}

// where renders the nodes of a dead letter.
function where({ node, other, isOutgoing, failedNode }, cluster) {
	const own = h("code", {}, cluster.short(node));
	if (other) return isOutgoing ? [own, " → ", member(other, cluster)] : [member(other, cluster), " → ", own];
	return ["on ", own, failedNode && [", around the failure of ", member(failedNode, cluster)]];
}

// meaning explains a reason, and names the nodes for which most of its messages were meant.
const meaning = (reason, cluster) => [
	reason.meaning ?? "Only a node of a newer release can explain it.",
	reason.towards.slice(0, towardsMax).map(([node, n]) => h("p", {}, `${count(n)} for `, member(node, cluster))),
];

export function view({ reasons, groups, unasked }, context) {
	const { cluster, query } = context;
	const total = reasons.reduce((sum, r) => sum + r.total, 0), listed = groups.reduce((sum, g) => sum + g.times, 0);
	return [
		h("div", { class: "head" }, h("h1", {}, "Dead letters"), nodePicker(context, "All nodes")),
		missing(unasked), leftOut(context),
		total === 0 ? h("p", {}, none(`Until ${clock(Date.now())}, ${query.node ? "this node" : "the present members"} had counted no dead letter.`, unasked)) : [
			h("section", {}, h("h2", {}, query.node ? "Since the node's start" : "Since the start of the present members"), table("Reasons", [
				{ head: "Reason", class: "first", cell: (r) => [h("strong", {}, count(r.total)), " ", r.key] },
				{ head: "Meaning", class: "long", cell: (r) => meaning(r, cluster) },
				{ head: "What to do", class: "long", cell: (r) => r.advice ?? "Open the dashboard of such a node." },
			], reasons, "", "reasons")),
			h("section", {}, h("h2", {}, "Latest"),
				listed < total && h("p", { class: "soft" }, `This is a sample: ${count(listed)} of ${count(total)} dead letters. A node lists only its latest ones, at most 100 a second, and hardly any of Troupe's own protocols.`),
				groups.length > 0 && table("Latest dead letters", [
					{ head: "Last", cell: (l) => h("time", { datetime: l.time }, clock(l.time)) },
					{ head: "Times", class: "n", cell: (l) => count(l.times) },
					{ head: "Message", class: "first", cell: (l) => h("code", {}, l.message) },
					{ head: "To", class: "long", cell: (l) => l.toDescription ?? (l.to ? refLink(l.to) : "nobody") },
					{ head: "Reason", cell: (l) => h("span", { title: explained.get(l.reason)?.meaning }, l.reason) },
					{ head: "Where", class: "long", cell: (l) => where(l, cluster) },
				], groups)),
		],
	];
}
