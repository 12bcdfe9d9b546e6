// Sends API requests to the node that serves this page. The paths are relative, so the dashboard also
// works if the management handler is mounted below a path prefix.

const key = "troupe-token"; // sessionStorage key; the token is kept until the tab closes

export const token = {
	get: () => sessionStorage.getItem(key),
	set: (value) => sessionStorage.setItem(key, value),
	forget: () => sessionStorage.removeItem(key),
};

// Refused is the error for a failed request. status is the HTTP status, or 0 if there was no
// response.
export class Refused extends Error {
	constructor(status, text) {
		super(text);
		this.status = status;
	}
}

async function send(path, query, signal, method = "GET") {
	const search = new URLSearchParams(Object.entries(query ?? {}).filter(([, v]) => v !== undefined && v !== ""));
	const headers = token.get() ? { Authorization: "Bearer " + token.get() } : {};
	return reach(`${path}${search.size ? "?" + search : ""}`, { headers, signal, method });
}

async function reach(path, options) {
	try {
		return await fetch("../" + path, { ...options, credentials: "omit" });
	} catch (error) {
		throw options.signal.aborted ? error : new Refused(0, "The node doesn't answer. Trying again.");
	}
}

// request is like send, but throws Refused unless the response has a success status.
async function request(...args) {
	const answer = await send(...args);
	if (answer.ok) return answer;
	const text = await answer.text();
	let body = {};
	try {
		body = JSON.parse(text);
	} catch {
		// The body isn't JSON; it may be a proxy's error page.
	}
	throw new Refused(answer.status, body.detail ?? body.message ?? `${answer.status} ${answer.statusText}`);
}

// get sends a GET request and returns the parsed JSON body.
export const get = async (path, query, signal) => (await request(path, query, signal)).json();

// getExact is like get, but preserves 64-bit integers in application data, which JavaScript would
// round. JSON.stringify prints them with all their digits, in quotes if the browser lacks
// JSON.rawJSON.
export async function getExact(path, query, signal) {
	const text = await (await request(path, query, signal)).text();
	const rounded = (source) => /^-?\d{16,}$/.test(source) && !Number.isSafeInteger(Number(source));
	if (JSON.rawJSON) return JSON.parse(text, (_, value, { source }) => (typeof value === "number" && rounded(source) ? JSON.rawJSON(source) : value));
	return JSON.parse(text.replace(/"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g, (part) => (rounded(part) ? `"${part}"` : part)));
}

// fetched sends a GET request and returns the body as a Blob.
export const fetched = async (path, query, signal) => (await request(path, query, signal)).blob();

// put sends a PUT request, which changes something on the node.
export const put = (path, query, signal) => request(path, query, signal, "PUT");

// open fetches a public path without the token, and returns { ok, text }.
export async function open(path, signal) {
	const answer = await reach(path, { signal });
	return { ok: answer.ok, text: (await answer.text()).trim() };
}

// follow calls heard for each server-sent event until signal is aborted. It reconnects after a
// failure, and calls live with true or false to report whether it is connected. It parses the stream
// itself, because EventSource can't send the Authorization header.
export async function follow(path, query, heard, live, signal) {
	while (!signal.aborted) {
		try {
			const answer = await request(path, query, signal);
			live(true);
			const reader = answer.body.pipeThrough(new TextDecoderStream()).getReader();
			for (let text = ""; ;) {
				const { value, done } = await reader.read();
				if (done) break;
				const events = (text + value).split("\n\n");
				text = events.pop();
				for (const e of events) {
					const data = e.split("\n").find((l) => l.startsWith("data: "));
					if (data) heard(JSON.parse(data.slice(6)));
				}
			}
		} catch {
			if (signal.aborted) return;
		}
		live(false);
		await new Promise((wake) => setTimeout(wake, 1000));
	}
}
