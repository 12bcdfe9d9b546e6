// The bar at the top of every page. It stays in view, so it also holds the warning about old data.

import { token } from "./api.js";
import { dashboardOf } from "./cluster.js";
import { h, mark, patch, svg } from "./dom.js";
import { clock, count } from "./format.js";

const bar = document.getElementById("bar");

const themes = { auto: "as the system", light: "light", dark: "dark" };
const theme = () => localStorage.getItem("troupe-theme") ?? "auto";

function nextTheme() {
	const names = Object.keys(themes);
	localStorage.setItem("troupe-theme", names[(names.indexOf(theme()) + 1) % names.length]);
	drawBar(drawn);
}

const moon = () => svg("svg", { viewBox: "0 0 16 16", "aria-hidden": "true", class: "icon" },
	svg("circle", { cx: 8, cy: 8, r: 6, class: "stroke" }), svg("path", { d: "M8 2a6 6 0 0 1 0 12z" }));

const othersMax = 5;

// others offers the same page on the other members that were last known, reachable ones first.
function others(cluster) {
	const all = cluster.nodes.filter((node) => node !== cluster.self).map((node) => ({ node, url: dashboardOf(cluster, node) }))
		.sort((a, b) => !a.url - !b.url || cluster.unreachable.has(a.node) - cluster.unreachable.has(b.node));
	if (all.length === 0) return null;
	const linked = all.filter((m) => m.url), listed = linked.length > 0 ? linked : all;
	return h("p", {}, linked.length > 0 ? "Try the dashboard of another member:" : "No other member has a dashboard that this browser can open. Open a tunnel to one, or set its management.listen:",
		listed.slice(0, othersMax).map(({ node, url }) => [" ", url ? h("a", { href: url + location.hash }, h("code", {}, node)) : h("code", {}, node)]),
		listed.length > othersMax && ` and ${count(listed.length - othersMax)} more`);
}

// warning says why the page doesn't show the cluster's present state. If the node is the cause, it offers
// the members of known.
function warning(outdated, known) {
	const { since, cause, isNodeLost = true } = outdated ?? {};
	const [what, why] = !outdated ? ["This node is in no cluster.", "The page shows only this node, and knows nothing about the others."]
		: [since ? ["This data is old. It is from ", h("time", { datetime: new Date(since).toISOString() }, clock(since)), "."] : "There is no data.", `${cause} The page keeps trying.`];
	return h("div", { class: "outdated", role: "alert" },
		h("p", { class: "state" }, mark("bad"), h("span", {}, h("strong", {}, what), " ", why)),
		isNodeLost && known && others(known));
}

// showPlace scrolls the list of pages, which is a single line on a phone, to the current page's
// link. It avoids scrollIntoView, which would also scroll the page when a phone hides its address
// bar.
export function showPlace() {
	const here = bar.querySelector("[aria-current]"), names = here?.parentNode;
	if (names) names.scrollLeft = here.offsetLeft - names.offsetLeft - (names.clientWidth - here.offsetWidth) / 2;
}

let drawn; // the argument of the last call of drawBar

// drawBar updates the bar and the document's title. outdated is null while the page is current.
export function drawBar(state) {
	const { pages, name, cluster, known, isLive, outdated, signOut } = drawn = state;
	const isAlone = Boolean(cluster && !cluster.isMember);
	const title = (outdated ? "Not current · " : "") + (cluster ? `${pages[name].title} · ${cluster.name}` : "Troupe");
	if (document.title !== title) document.title = title;
	document.documentElement.dataset.theme = theme();
	document.body.classList.toggle("old", Boolean(outdated));
	document.body.classList.toggle("alone", isAlone);
	const [sign, liveness] = outdated ? ["bad", "Not current"] : isAlone ? ["bad", "No cluster"] : isLive ? ["good", "Live"] : ["gone", "Connecting"];
	const before = bar.querySelector("[aria-current]");
	patch(bar,
		h("a", { class: "brand", href: "#overview" }, h("img", { src: "icon.svg", alt: "" }), h("span", {}, cluster?.name ?? "Troupe")),
		cluster && h("nav", { "aria-label": "Pages" }, Object.entries(pages).map(([key, page]) =>
			h("a", { href: "#" + key, "aria-current": key === name ? "page" : undefined }, page.title))),
		h("div", { class: "tools" },
			cluster && h("span", { class: "live", role: "status", title: isLive ? undefined : "The stream of events hasn't connected. A proxy must not buffer it." }, mark(sign), liveness),
			h("button", { type: "button", class: "quiet", onclick: nextTheme, "aria-label": `Colours: ${themes[theme()]}`, title: `Colours: ${themes[theme()]}` }, moon()),
			token.get() && h("button", { type: "button", class: "quiet", onclick: () => signOut() }, "Sign out")),
		(outdated || isAlone) && warning(outdated, known));
	if (bar.querySelector("[aria-current]") !== before) showPlace();
}
