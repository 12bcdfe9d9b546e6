// Parses Go's pprof profiles, which are gzip-compressed protocol buffers. The format is described at
// github.com/google/pprof/blob/main/proto/profile.proto.

// fields parses a protobuf message. For each field it calls on[fieldNumber] with the field's value,
// which is a number or a byte array.
function fields(bytes, on) {
	let at = 0;
	const varint = () => {
		let value = 0, unit = 1, byte;
		do {
			byte = bytes[at++];
			value += (byte & 127) * unit;
			unit *= 128;
		} while (byte > 127);
		return value;
	};
	while (at < bytes.length) {
		const tag = varint(), number = Math.floor(tag / 8);
		const value = varint(); // a length, if bytes follow
		if (tag % 8 === 0) on[number]?.(value);
		else if (tag % 8 === 2) {
			on[number]?.(bytes.subarray(at, at + value));
			at += value;
		} else throw new Error("the node sent a profile of an unknown form");
	}
}

// numbers decodes a repeated integer field, given as packed bytes or as one unpacked number.
function numbers(bytes) {
	if (typeof bytes === "number") return [bytes];
	const all = [];
	let value = 0, unit = 1;
	for (const byte of bytes) {
		value += (byte & 127) * unit;
		unit *= 128;
		if (byte < 128) {
			all.push(value);
			[value, unit] = [0, 1];
		}
	}
	return all;
}

// read parses a profile into samples, each with its stack of function names, innermost first. If a
// sample has several values, read uses the last one, as go tool pprof does.
export async function read(blob) {
	const plain = blob.stream().pipeThrough(new DecompressionStream("gzip"));
	const strings = [], functions = new Map(), locations = new Map(), samples = [];
	const text = new TextDecoder();
	let unit = 0;
	fields(new Uint8Array(await new Response(plain).arrayBuffer()), {
		1: (type) => fields(type, { 2: (n) => (unit = n) }),
		2: (sample) => {
			const s = { at: [], value: 0 };
			fields(sample, { 1: (ids) => s.at.push(...numbers(ids)), 2: (values) => (s.value = numbers(values).at(-1)) });
			samples.push(s);
		},
		4: (location) => {
			const l = { id: 0, functions: [] };
			fields(location, { 1: (id) => (l.id = id), 4: (line) => fields(line, { 1: (id) => l.functions.push(id) }) });
			locations.set(l.id, l.functions);
		},
		5: (f) => {
			const own = {};
			fields(f, { 1: (id) => (own.id = id), 2: (name) => (own.name = name) });
			functions.set(own.id, own.name);
		},
		6: (s) => strings.push(text.decode(s)),
	});
	const name = (id) => strings[functions.get(id)];
	return { unit: strings[unit], samples: samples.map((s) => ({ value: s.value, stack: s.at.flatMap((id) => locations.get(id).map(name)) })) };
}

// top returns the functions with the highest own (flat) values, along with their cumulative totals.
// The own value of a function for which skip returns true is attributed to its caller.
export function top({ samples }, skip, most) {
	const all = new Map();
	const entry = (name) => all.get(name) ?? all.set(name, { name, own: 0, total: 0 }).get(name);
	for (const { value, stack } of samples) {
		for (const name of new Set(stack)) entry(name).total += value;
		if (stack.length) entry(stack.find((name) => !skip(name)) ?? stack[0]).own += value;
	}
	return [...all.values()].filter((f) => f.own > 0).sort((a, b) => b.own - a.own).slice(0, most);
}

// tree aggregates the samples into a call tree, with the outermost functions below the root.
export function tree({ samples }) {
	const root = { name: "All", value: 0, calls: new Map() };
	for (const { value, stack } of samples) {
		root.value += value;
		let at = root;
		for (const name of stack.toReversed()) {
			if (!at.calls.has(name)) at.calls.set(name, { name, value: 0, calls: new Map() });
			at = at.calls.get(name);
			at.value += value;
		}
	}
	return root;
}
