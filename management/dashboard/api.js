// Requests to the node that serves this page. Their paths are relative, so the page works
// wherever the program has mounted the management.

const key = "troupe-token"; // kept until the tab is closed

export const token = {
	get: () => sessionStorage.getItem(key),
	set: (value) => sessionStorage.setItem(key, value),
	forget: () => sessionStorage.removeItem(key),
};

// Refused is an answer other than the expected one. Its status is 0 if there was none.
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

// request is send, but throws unless the node does what it is asked.
async function request(...args) {
	const answer = await send(...args);
	if (answer.ok) return answer;
	const text = await answer.text();
	let body = {};
	try {
		body = JSON.parse(text);
	} catch {
		// a proxy may have answered
	}
	throw new Refused(answer.status, body.detail ?? body.message ?? `${answer.status} ${answer.statusText}`);
}

// get returns the body of an answer.
export const get = async (path, query, signal) => (await request(path, query, signal)).json();

// getExact is get for a body with the program's own values. JSON.stringify shows their numbers with all
// digits, even those of 64 bits; in a browser without JSON.rawJSON, it shows such numbers in quotes.
export async function getExact(path, query, signal) {
	const text = await (await request(path, query, signal)).text();
	const rounded = (source) => /^-?\d{16,}$/.test(source) && !Number.isSafeInteger(Number(source));
	if (JSON.rawJSON) return JSON.parse(text, (_, value, { source }) => (typeof value === "number" && rounded(source) ? JSON.rawJSON(source) : value));
	return JSON.parse(text.replace(/"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g, (part) => (rounded(part) ? `"${part}"` : part)));
}

// fetched returns an answer as a file.
export const fetched = async (path, query, signal) => (await request(path, query, signal)).blob();

// put makes a node change something.
export const put = (path, query, signal) => request(path, query, signal, "PUT");

// open returns an answer that needs no token: whether the request succeeded, and the text.
export async function open(path, signal) {
	const answer = await reach(path, { signal });
	return { ok: answer.ok, text: (await answer.text()).trim() };
}

// follow calls heard for every event of a stream until signal ends. It connects again when the
// connection breaks, and says through live whether there is one. EventSource can't send a token, so
// this reads the stream itself.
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
