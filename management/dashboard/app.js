// The dashboard's entry point. It selects the page, refreshes it, and draws the navigation bar.
//
// A page module exports title, every (the refresh interval in seconds), load and view. load fetches
// the data from the node, and view turns it into elements. A page may also export drawn, which is
// called once those elements are in the document. A hidden tab sends no requests.

import { Refused, follow, get, token } from "./api.js";
import { h, mark, patch, svg } from "./dom.js";
import { address, shortener } from "./format.js";
import * as actors from "./pages/actors.js";
import * as busiest from "./pages/busiest.js";
import * as data from "./pages/data.js";
import * as entity from "./pages/entity.js";
import * as journal from "./pages/journal.js";
import * as letters from "./pages/deadletters.js";
import * as log from "./pages/log.js";
import * as network from "./pages/network.js";
import * as outboxes from "./pages/outboxes.js";
import * as overview from "./pages/overview.js";
import * as projections from "./pages/projections.js";
import * as runtime from "./pages/runtime.js";
import * as sagas from "./pages/sagas.js";
import * as services from "./pages/services.js";
import * as shards from "./pages/shards.js";
import * as signin from "./pages/signin.js";
import * as timeline from "./pages/timeline.js";

const pages = { overview, busiest, shards, entity, actors, timeline, network, log, letters, services, data, journal, projections, outboxes, sagas, runtime };
const bar = document.getElementById("bar");
const main = document.getElementById("main");

let cluster = null; // cluster membership, as returned by describe
let live = false; // whether the event stream is connected
let reason = ""; // why the user has to sign in
let looking = new AbortController(); // aborted at the next refresh, or when the page is left or hidden
let staying = new AbortController(); // aborted when the page is left or hidden, or its URL changes
let timer = 0;

// route parses the URL fragment, such as #actors?node=10.0.0.1:2551, into a page name and a query.
function route() {
	const [name, query] = location.hash.slice(1).split("?");
	return { name: pages[name] ? name : "overview", query: Object.fromEntries(new URLSearchParams(query)) };
}

// go merges change into the current page's query. Undefined and empty values remove a parameter.
function go(change) {
	const { name, query } = route();
	const next = Object.entries({ ...query, ...change }).filter(([, v]) => v !== undefined && v !== "");
	location.hash = name + (next.length ? "?" + new URLSearchParams(next) : "");
}

// describe converts the response of /cluster/members to the cluster object that the pages use.
function describe(body) {
	const members = body.members.map((m) => ({ ...m, address: address(m.node) }));
	const nodes = [...new Set([...members.map((m) => m.address), address(body.selfNode)])]; // this node may not be a member
	const unreachable = new Map(body.unreachable.map((u) => [address(u.node), u.observedBy.map(address)]));
	return {
		name: body.selfNode.match(/([^/]*)@/)[1],
		self: address(body.selfNode), leader: address(body.leader ?? ""), oldest: address(body.oldest ?? ""),
		oldestPerRole: Object.fromEntries(Object.entries(body.oldestPerRole).map(([role, node]) => [role, address(node)])),
		members, nodes, unreachable, short: shortener(nodes),
	};
}

// look refreshes the page, and schedules the next refresh.
async function look() {
	clearTimeout(timer);
	looking.abort();
	looking = new AbortController();
	const { signal } = looking;
	const { name, query } = route();
	const page = token.get() ? pages[name] : signin;
	const context = { query, signal, staying: staying.signal, go, look, soon, signIn, reason };
	let again = page.every;
	try {
		if (page !== signin) context.cluster = cluster = describe(await get("cluster/members", {}, signal));
		const data = await page.load(context);
		if (signal.aborted) return;
		if (data.first) again = 1; // rates need two samples
		frame(name);
		main.querySelector(":scope > .trouble")?.remove();
		patch(main, page.view(data, context));
		page.drawn?.(main);
	} catch (error) {
		if (signal.aborted) return;
		if (error.status === 401) return signOut("That isn't the token of this node.");
		if (error.status === 403 || error.status === 421) return signOut(error.message);
		frame(name);
		const notice = main.querySelector(":scope > .trouble") ?? h("p", { class: "notice trouble", role: "status" });
		if (notice.textContent !== error.message) notice.textContent = error.message;
		if (!notice.parentNode) main.prepend(notice);
		if (!(error instanceof Refused)) console.error(error); // a bug in the page's code
	}
	timer = setTimeout(look, again * 1000);
}

// soon schedules a refresh in 100 ms, so that a burst of events causes only one refresh.
let due = 0;
function soon() {
	due ||= setTimeout(() => {
		due = 0;
		look();
	}, 100);
}

function signIn(value) {
	token.set(value);
	reason = "";
	listen();
	look();
}

function signOut(why = "") {
	token.forget();
	leave();
	reason = why;
	cluster = null;
	listening.abort();
	look();
}

let listening = new AbortController();
function listen() {
	listening.abort();
	listening = new AbortController();
	if (!token.get() || document.hidden) return;
	const { signal } = listening;
	const change = (now) => {
		if (signal.aborted || live === now) return;
		live = now;
		frame(route().name);
	};
	follow("cluster/domain-events", {}, soon, change, signal);
}

const themes = { auto: "as the system", light: "light", dark: "dark" };
const theme = () => localStorage.getItem("troupe-theme") ?? "auto";

function dress() {
	document.documentElement.dataset.theme = theme();
}

function nextTheme() {
	const names = Object.keys(themes);
	localStorage.setItem("troupe-theme", names[(names.indexOf(theme()) + 1) % names.length]);
	dress();
	frame(route().name);
}

const moon = () => svg("svg", { viewBox: "0 0 16 16", "aria-hidden": "true", class: "icon" },
	svg("circle", { cx: 8, cy: 8, r: 6, class: "stroke" }), svg("path", { d: "M8 2a6 6 0 0 1 0 12z" }));

// frame updates the document title and the navigation bar for the page with the given name.
function frame(name) {
	const titled = cluster ? `${pages[name].title} · ${cluster.name}` : "Troupe";
	if (document.title !== titled) document.title = titled;
	patch(bar,
		h("a", { class: "brand", href: "#overview" }, h("img", { src: "icon.svg", alt: "" }), h("span", {}, cluster?.name ?? "Troupe")),
		cluster && h("nav", { "aria-label": "Pages" }, Object.entries(pages).map(([key, page]) =>
			h("a", { href: "#" + key, "aria-current": key === name ? "page" : undefined }, page.title))),
		h("div", { class: "tools" },
			cluster && h("span", { class: "live", role: "status" }, mark(live ? "good" : "gone"), live ? "Live" : "Connecting"),
			h("button", { type: "button", class: "quiet", onclick: nextTheme, "aria-label": `Colours: ${themes[theme()]}`, title: `Colours: ${themes[theme()]}` }, moon()),
			cluster && h("button", { type: "button", class: "quiet", onclick: () => signOut() }, "Sign out")));
}

// showPlace scrolls the navigation bar, which is a single line on a phone, to the current page's
// link. It avoids scrollIntoView, which would also scroll the page when a phone hides its address
// bar.
function showPlace() {
	const here = bar.querySelector("[aria-current]"), names = here?.parentNode;
	if (names) names.scrollLeft = here.offsetLeft - names.offsetLeft - (names.clientWidth - here.offsetWidth) / 2;
}

let shown = route().name;
function leave() {
	staying.abort();
	staying = new AbortController();
}

addEventListener("hashchange", () => {
	leave();
	if (route().name !== shown) {
		shown = route().name;
		patch(main, h("p", { class: "soft", role: "status" }, "Loading"));
		scrollTo(0, 0);
		frame(shown);
		showPlace();
	}
	look();
});
addEventListener("resize", () => {
	showPlace();
	soon();
});
document.addEventListener("visibilitychange", () => {
	if (document.hidden) {
		clearTimeout(timer);
		looking.abort();
		listening.abort();
		leave();
	} else {
		listen();
		look();
	}
});
dress();
listen();
look();
