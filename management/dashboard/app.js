// The dashboard's entry point. It selects the page, refreshes it, and notices when its data is old.
//
// A page module exports title, every (the refresh interval in seconds), load and view. load fetches
// the data from the node, and view turns it into elements. A page may also export drawn, which is
// called once those elements are in the document, and failed, which replaces view if load throws.
// A hidden tab sends no requests.
//
// A page lets load throw whenever it doesn't know the answer. The last data then stays, but loses its
// colours, and the bar says from when it is.

import { Refused, follow, token } from "./api.js";
import { drawBar, showPlace } from "./bar.js";
import { isGone, learnServers, loadCluster } from "./cluster.js";
import { h, patch } from "./dom.js";
import { sentence } from "./format.js";
import { route } from "./route.js";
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
import { noData } from "./pages/parts.js";

const pages = { overview, busiest, shards, entity, actors, timeline, network, log, letters, services, data, journal, projections, outboxes, sagas, runtime };
const main = document.getElementById("main");

// oldAfter is the age, in ms, at which data is old even if no request has failed yet. No page's interval
// exceeds 5 s, which leaves time for a slow answer.
const oldAfter = 8500;
const retryAfter = 1; // seconds until a failed refresh is repeated

let cluster = null; // cluster membership, as returned by loadCluster
let known = null; // the last membership that included the serving node, which forgets the others when it is downed
let isLive = false; // whether the event stream is connected
let shown = null; // the URL fragment and the time of the data that the page shows, as { hash, at }
let trouble = null; // why the last refresh has failed, as { cause, isNodeLost }
let visit = { began: Date.now() }; // state that the page keeps until its URL changes, such as an error
let looking = new AbortController(); // aborted at the next refresh, or when the page is left or hidden
let staying = new AbortController(); // aborted when the page is left or hidden, or its URL changes
let listening = new AbortController(); // aborted when the tab is hidden, or the user signs out
let isLoading = false;
let isDue = false; // whether another refresh was requested during the current one
let timer = 0;

const pageName = () => (Object.hasOwn(pages, route().name) ? route().name : "overview");

// outdated returns why the page isn't current, or null if it is.
function outdated() {
	if (trouble) return { ...trouble, since: shown?.at };
	if (Date.now() - (shown?.at ?? visit.began) < oldAfter) return null;
	return { since: shown?.at, cause: "The answer is overdue, so a node may be frozen or overloaded.", isNodeLost: !isLive };
}

const frame = () => drawBar({ pages, name: pageName(), cluster, known, isLive, outdated: outdated(), signOut });

function draw(page, context, elements) {
	patch(main, elements);
	page.drawn?.(main, context);
}

// look refreshes the page, and schedules the next refresh.
async function look() {
	clearTimeout(timer);
	looking.abort();
	looking = new AbortController();
	[isLoading, isDue] = [true, false];
	const { signal } = looking, { hash } = location;
	const page = token.get() ? pages[pageName()] : signin;
	const context = { query: route().query, signal, staying: staying.signal, visit, look, soon, signIn };
	let again = page.every;
	try {
		if (page !== signin) {
			context.cluster = cluster = await loadCluster(signal);
			if (cluster.isMember) known = cluster;
			learnServers(cluster, soon, listening.signal);
		}
		const data = await page.load(context);
		if (signal.aborted) return;
		if (data.first) again = 1; // rates need two samples
		draw(page, context, page.view(data, context));
		[shown, trouble] = [{ hash, at: Date.now() }, null];
	} catch (error) {
		if (signal.aborted) return;
		if (error.status === 401) return signOut("That isn't the token of this node.");
		// If the very first request is refused, the token may be the cause, for example by its length.
		if ([403, 421].includes(error.status) || (!cluster && page !== signin && error.status >= 400 && error.status < 500)) return signOut(sentence(error.message));
		fail(page, context, error);
		again = retryAfter;
	}
	isLoading = false;
	frame();
	timer = setTimeout(look, isDue ? 100 : again * 1000);
}

// fail records that a refresh has failed. The old data stays only if it answers the current URL, and
// if its node may still return.
function fail(page, context, error) {
	if (!(error instanceof Refused)) console.error(error); // a bug in the page's code
	const { node } = context.query, isRemoved = Boolean(node && context.cluster && isGone(cluster, node));
	trouble = { cause: isRemoved ? `${node} is no member of the cluster.` : sentence(error.message), isNodeLost: !context.cluster || error.status === 0 };
	if (isRemoved || shown?.hash !== location.hash) shown = null;
	if (page.failed) draw(page, context, page.failed(context));
	else if (!shown) patch(main, noData(page.title, { ...context, cluster }, !trouble.isNodeLost && page !== overview));
}

// soon requests a refresh in 100 ms, so that a burst of events causes only one. It lets a refresh in
// progress finish, or frequent events would keep a slow page from ever being drawn.
function soon() {
	if (isDue || document.hidden) return;
	isDue = true;
	if (isLoading) return;
	clearTimeout(timer);
	timer = setTimeout(look, 100);
}

function listen() {
	listening.abort();
	listening = new AbortController();
	isLive = false;
	if (!token.get() || document.hidden) return;
	const changed = (error) => {
		if (isLive && error) soon(); // finds out at once whether the node is lost
		isLive = !error;
		frame();
	};
	// A request to a frozen member can last for many seconds, but a new one fails at once.
	const heard = ({ type }) => (isLoading && ["UnreachableMember", "MemberDowned"].includes(type) ? look() : soon());
	follow("cluster/domain-events", {}, heard, changed, listening.signal);
}

// leave ends the page's work in the background.
function leave() {
	staying.abort();
	staying = new AbortController();
}

// beginVisit discards what the page has kept for the previous URL or the previous user.
function beginVisit(refusal) {
	leave();
	visit = { began: Date.now(), refusal };
}

function signIn(value) {
	if (!/^\P{Cc}+$/u.test(value)) return signOut("A token can't be blank, or contain control characters.");
	token.set(value);
	beginVisit();
	shown = null;
	listen();
	look();
}

function signOut(why) {
	token.forget();
	beginVisit(why);
	if (cluster) patch(main); // the cluster's data mustn't stay while the sign-in page loads
	[cluster, known, shown, trouble] = [null, null, null, null];
	listen();
	frame();
	look();
}

let lastName = pageName();

addEventListener("hashchange", () => {
	beginVisit();
	if (pageName() !== lastName) {
		lastName = pageName();
		shown = null;
		if (!trouble?.isNodeLost) trouble = null;
		patch(main, h("p", { class: "soft", role: "status" }, "Loading"));
		scrollTo(0, 0);
		frame();
	}
	look();
});
addEventListener("resize", () => {
	showPlace();
	soon();
});
document.addEventListener("visibilitychange", () => {
	listen();
	if (!document.hidden) {
		frame();
		return look();
	}
	clearTimeout(timer);
	looking.abort();
	leave();
});
// The link's own target would replace the URL fragment, which selects the page.
document.querySelector(".skip").onclick = (event) => {
	event.preventDefault();
	main.focus({ preventScroll: true });
	scrollTo(0, 0);
};
setInterval(frame, 500); // data also becomes old while nothing happens
frame();
listen();
look();
