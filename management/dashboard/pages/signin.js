// The sign-in page, which shows the node's public health and metrics, and asks for the token.

import { open } from "../api.js";
import { h, stated, table } from "../dom.js";
import { bytes, count } from "../format.js";

export const title = "Sign in";
export const every = 3;

// The server replaces this name if a variable or a flag supplies the token.
const tokenSource = "management.token";

const unencrypted = "The token would cross the network unencrypted, and it gives access to all stored data. Use HTTPS or a tunnel, or continue if you trust the network.";

// shown maps the metrics that this page displays to their labels and formatters.
const shown = {
	troupe_cluster_members: ["Members", count],
	troupe_cluster_unreachable: ["Unreachable members", count],
	troupe_dead_letters_total: ["Dead letters", count],
	troupe_remote_messages_sent_total: ["Messages sent", count],
	troupe_remote_messages_received_total: ["Messages received", count],
	troupe_go_heap_bytes: ["Heap", bytes],
};

export async function load({ signal }) {
	const [alive, ready, metrics] = await Promise.all(["alive", "ready", "metrics"].map((path) => open(path, signal)));
	const sums = new Map();
	for (const l of metrics.text.split("\n")) {
		const [, name, value] = l.match(/^(\w+)(?:{.*})? (\S+)$/) ?? [];
		if (name) sums.set(name, (sums.get(name) ?? 0) + Number(value));
	}
	return { alive, ready, sums };
}

const health = (name, { ok, text }) => h("p", {}, stated(ok ? "good" : "bad", ok ? name : text));

function page(state, { signIn, visit }) {
	const submit = (event) => {
		event.preventDefault();
		// Browsers count HTTPS and the loopback addresses, where tunnels end, as secure.
		if (!isSecureContext && !confirm(unencrypted)) return;
		signIn(new FormData(event.target).get("token").trim());
	};
	return h("div", { class: "signin", key: "signin" },
		h("section", {}, h("h1", {}, "This node"), state),
		h("form", { onsubmit: submit },
			h("h2", {}, "The whole cluster"),
			visit.refusal && h("p", { class: "notice", role: "alert" }, visit.refusal),
			h("label", { for: "token" }, "Token"),
			h("input", { id: "token", name: "token", type: "password", required: true, autocomplete: "off", "aria-describedby": "token-help" }),
			h("p", { id: "token-help", class: "soft" }, "It is the value of the node's ", h("code", {}, tokenSource), ". This tab keeps it until you close it."),
			h("button", {}, "Sign in")));
}

export const view = ({ alive, ready, sums }, context) => page([
	health("Alive", alive), health("Ready", ready),
	table("Figures", [{ head: "Figure", cell: (r) => r.name }, { head: "Value", class: "n", cell: (r) => r.value }],
		Object.entries(shown).filter(([name]) => sums.has(name)).map(([key, [name, write]]) => ({ key, name, value: write(sums.get(key)) })), "The metrics are unknown."),
], context);

export const failed = (context) => page(h("p", {}, stated("bad", "Its health is unknown, because it doesn't answer.")), context);

// drawn gives the focus to the token's field once, and selects a refused token, so that typing replaces it.
export function drawn(main, { visit }) {
	if (visit.hasFocused) return;
	visit.hasFocused = true;
	const field = main.querySelector("#token");
	field.focus();
	if (visit.refusal) field.select();
}
