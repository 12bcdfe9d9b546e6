// Sends API requests to the node that serves this page. The paths are relative, so the dashboard also
// works if the management handler is mounted below a path prefix. Every request has a time limit,
// because a frozen node accepts connections but never answers.

const key = "troupe-token"; // sessionStorage key; the token is kept until the tab closes

export const token = {
	get: () => sessionStorage.getItem(key),
	set: (value) => sessionStorage.setItem(key, value),
	forget: () => sessionStorage.removeItem(key),
};

// Time limits, in ms.
const quickly = 5000; // for a request that the node answers from its memory
const patiently = 30000; // for any other; this exceeds the time that a node waits for another node
const silenceMax = 7000; // between two parts of a stream, on which the node sends something every 2 s

// Refused is the error for a failed request. status is the HTTP status, or 0 if there was no
// response.
export class Refused extends Error {
	constructor(status, text) {
		super(text);
		this.status = status;
	}
}

const noAnswer = (text = "The node that serves this page doesn't answer.") => new Refused(0, text);

// credentials returns the headers that authenticate a request. A header consists of bytes, so the
// token is encoded as UTF-8, as other clients send it.
const credentials = () => (token.get() ? { Authorization: "Bearer " + String.fromCharCode(...new TextEncoder().encode(token.get())) } : {});

function send(path, query, options) {
	const search = new URLSearchParams(Object.entries(query ?? {}).filter(([, v]) => v !== undefined && v !== ""));
	return fetch(`../${path}${search.size ? "?" + search : ""}`, { ...options, credentials: "omit" });
}

// limited runs exchange with a signal that is also aborted after limit ms. It turns a timeout or a
// network failure into Refused.
async function limited(signal, limit, exchange) {
	try {
		return await exchange(AbortSignal.any([signal, AbortSignal.timeout(limit)]));
	} catch (error) {
		throw signal.aborted || error instanceof Refused ? error : noAnswer();
	}
}

// request sends a request with the token, and throws Refused unless the response has a success status.
async function request(path, query, options) {
	const answer = await send(path, query, { ...options, headers: credentials() });
	if (answer.ok) return answer;
	const text = await answer.text();
	let body = {};
	try {
		body = JSON.parse(text);
	} catch {
		// The body isn't JSON; it may be a proxy's error page.
		if (answer.status >= 502) throw noAnswer();
	}
	throw new Refused(answer.status, body.detail ?? body.message ?? `The request has failed with status ${answer.status}.`);
}

// parse is like JSON.parse, but preserves 64-bit integers, which JavaScript would round.
// JSON.stringify prints them with all their digits, in quotes if the browser lacks JSON.rawJSON.
function parse(text) {
	if (!/\d{16}/.test(text)) return JSON.parse(text);
	const rounded = (source) => /^-?\d{16,}$/.test(source) && !Number.isSafeInteger(Number(source));
	if (JSON.rawJSON) return JSON.parse(text, (_, value, { source }) => (typeof value === "number" && rounded(source) ? JSON.rawJSON(source) : value));
	return JSON.parse(text.replace(/"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g, (part) => (rounded(part) ? `"${part}"` : part)));
}

const read = async (path, query, signal, limit) => parse(await limited(signal, limit, async (signal) => (await request(path, query, { signal })).text()));

// get sends a GET request and returns the parsed JSON body.
export const get = (path, query, signal) => read(path, query, signal, patiently);

// getMembers returns the node's view of the cluster. It fails quickly, so it also shows whether the node works.
export const getMembers = (signal) => read("cluster/members", {}, signal, quickly);

// unless returns a handler for a failed request, which returns otherwise(error) if the response had one
// of the given statuses. Any other failure still fails the page, so that it can't pass for an answer.
export const unless = (statuses, otherwise) => (error) => {
	if (!statuses.includes(error.status)) throw error;
	return otherwise(error);
};

// nodesMax limits the number of nodes that a page queries.
export const nodesMax = 24;

// getFromEach sends a GET request to the node in query.node, or else to the first nodesMax nodes. It
// returns their bodies, each with its node and its time of arrival, and the nodes that have failed.
// It throws if the only node fails, or the one that serves this page, because nothing is known then.
export async function getFromEach(path, parameters, { cluster, query, signal }) {
	const nodes = query.node ? [query.node] : cluster.nodes.slice(0, nodesMax), unasked = [];
	const answers = await Promise.all(nodes.map((node) => get(path, { ...parameters, node }, signal).then((body) => ({ ...body, node, at: Date.now() }), (error) => {
		if (query.node || !error.status || error.status === 401) throw error;
		unasked.push({ node, error: error.message });
	})));
	return { answers: answers.filter(Boolean), unasked: unasked.sort((a, b) => nodes.indexOf(a.node) - nodes.indexOf(b.node)) };
}

// download sends a GET request that lasts for the given seconds, and returns the body as a Blob.
export const download = (path, query, seconds, signal) => limited(signal, seconds * 1000 + patiently, async (signal) => (await request(path, query, { signal })).blob());

// put sends a PUT request, which changes something on the node.
export const put = (path, query, signal) => limited(signal, patiently, (signal) => request(path, query, { signal, method: "PUT" }))
	.catch(unless([0], () => Promise.reject(noAnswer("The node hasn't answered, so the change may or may not have been made."))));

// open fetches a public path without the token, and returns { ok, text }.
export const open = (path, signal) => limited(signal, path === "metrics" ? patiently : quickly, async (signal) => {
	const answer = await send(path, {}, { signal });
	if (answer.status >= 502) throw noAnswer(); // a proxy answers in the node's place
	return { ok: answer.ok, text: (await answer.text()).trim() };
});

// follow calls heard for each server-sent event until signal is aborted, and reconnects after a
// failure. It calls changed with null when it has connected, and with the error when it has failed.
export async function follow(path, query, heard, changed, signal) {
	while (!signal.aborted) {
		const error = await readStream(path, query, heard, () => changed(null), signal).catch((error) => error);
		if (signal.aborted) return;
		changed(error instanceof Refused ? error : noAnswer());
		await new Promise((wake) => setTimeout(wake, 1000));
	}
}

// readStream reads server-sent events until the stream ends or is silent for too long. It parses the
// stream itself, because EventSource can't send the Authorization header.
async function readStream(path, query, heard, connected, signal) {
	const silent = new AbortController();
	const inTime = (promise) => {
		const timer = setTimeout(() => silent.abort(), silenceMax);
		return promise.finally(() => clearTimeout(timer));
	};
	const answer = await inTime(request(path, query, { signal: AbortSignal.any([signal, silent.signal]) }));
	connected();
	const reader = answer.body.pipeThrough(new TextDecoderStream()).getReader();
	for (let text = ""; ;) {
		const { value, done } = await inTime(reader.read());
		if (done) return;
		const events = (text + value).split("\n\n");
		text = events.pop();
		for (const e of events) {
			const data = e.split("\n").find((l) => l.startsWith("data: "));
			if (data) heard(parse(data.slice(6)));
		}
	}
}
