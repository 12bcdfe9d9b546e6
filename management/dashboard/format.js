// Formatting of numbers, times and names for display.

const small = new Intl.NumberFormat("en", { maximumFractionDigits: 0 });
const compact = new Intl.NumberFormat("en", { notation: "compact", maximumSignificantDigits: 3 });

export const count = (n) => (n === undefined || n === null ? "–" : n < 1e5 ? small.format(n) : compact.format(n));

export const rate = (n) => (n === undefined ? "–" : n > 0 && n < 10 ? n.toFixed(1) : count(Math.round(n)));

export function bytes(n) {
	if (n === undefined || n === null) return "–";
	let unit = 0;
	for (; n >= 1000 && unit < 4; unit++) n /= 1024;
	return `${unit === 0 || n >= 100 ? Math.round(n) : n.toFixed(1)}\u00a0${["B", "KiB", "MiB", "GiB", "TiB"][unit]}`;
}

export const plural = (n, one, many = one + "s") => `${count(n)} ${n === 1 ? one : many}`;

// capitalised makes the first letter of text a capital.
export const capitalised = (text) => text.charAt(0).toUpperCase() + text.slice(1);

// sentence turns the text of an error into a sentence. It doesn't change a leading name, such as a host.
export const sentence = (text) => (/^[a-z']+ /.test(text) ? capitalised(text) : text) + (/[.?!]$/.test(text) ? "" : ".");

// visibly returns an id, in quotes if it has spaces at an end or characters that can't be seen.
export const visibly = (id) => (/^\s|\s$|\s\s|\p{Cc}/u.test(id) ? JSON.stringify(id) : id);

export const seconds = (s) => (s < 1 ? `${Math.round(s * 1000)} ms` : s < 120 ? `${s.toFixed(1)} s` : `${Math.round(s / 60)} min`);

// clock formats a time of day. It adds the date unless that is today, so that an old entry can't pass for a new one.
export function clock(time) {
	const at = new Date(time), isToday = at.toDateString() === new Date().toDateString();
	return (isToday ? "" : at.toLocaleDateString("en-GB", { day: "numeric", month: "short" }) + ", ") + at.toLocaleTimeString("en-GB");
}

export const day = (time) => new Date(time).toLocaleDateString("en-GB", { weekday: "long", day: "numeric", month: "long", year: "numeric" });

// moment formats a date and time in the browser's time zone, including the zone's name.
export const moment = (time) => new Date(time).toLocaleString("en-GB", { dateStyle: "medium", timeStyle: "long" });

// address removes the scheme and the system from a node's name.
export const address = (name) => name.slice(name.indexOf("@") + 1);

// shortener returns a function that abbreviates an address by omitting the host or the port, if all
// the given addresses share it.
export function shortener(addresses) {
	const split = (a) => [a.slice(0, a.lastIndexOf(":")), a.slice(a.lastIndexOf(":"))];
	const hosts = new Set(addresses.map((a) => split(a)[0]));
	const ports = new Set(addresses.map((a) => split(a)[1]));
	if (addresses.length > 1 && hosts.size === 1) return (a) => (hosts.has(split(a)[0]) ? split(a)[1] : a);
	if (addresses.length > 1 && ports.size === 1) return (a) => (ports.has(split(a)[1]) ? split(a)[0] : a);
	return (a) => a;
}

// ranges formats sorted numbers, and collapses consecutive ones into a range: 0–3, 7.
export function ranges(numbers) {
	const out = [];
	for (const n of numbers) {
		const last = out.at(-1);
		if (last && last[1] === n - 1) last[1] = n;
		else out.push([n, n]);
	}
	return out.map(([a, b]) => (a === b ? `${a}` : b === a + 1 ? `${a}, ${b}` : `${a}–${b}`)).join(", ");
}

// latency formats a short duration, given in seconds.
export const latency = (s) => (s === undefined ? "–" : s === Infinity ? "over 5 s" : s < 1e-3 ? `${+(s * 1e6).toFixed(0)} µs` : s < 1 ? `${+(s * 1e3).toFixed(1)} ms` : `${+s.toFixed(1)} s`);

// unescaped percent-decodes an actor's name. It returns null if the result wouldn't be valid UTF-8.
export function unescaped(name) {
	try {
		return decodeURIComponent(name);
	} catch {
		return null;
	}
}

// readable decodes the names in an actor's path or ref, and removes a ref's scheme and system. It also
// removes the address from an entity's ref, because that is the sender's and not the host's.
export const readable = (ref) => ref.replace(/^\w+:\/\/(?:[^/]*(?=\/sharding\/)|[^@/]*@|[^/]*)/, "").split("/").map((name) => visibly(unescaped(name) ?? name)).join("/");
