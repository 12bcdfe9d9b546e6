// The differences between two JSON values.

// isContainer reports whether value is a JSON object or array. It excludes the raw JSON objects that
// api.js uses for 64-bit integers.
const isContainer = (value) => typeof value === "object" && value !== null && !JSON.isRawJSON?.(value);
const same = (a, b) => JSON.stringify(a) === JSON.stringify(b);

// changes lists the differences between two JSON values as { path, before, after }. before is
// undefined for an added field or element, and after is undefined for a removed one.
export function changes(before, after, path = "") {
	if (!isContainer(before) || !isContainer(after) || Array.isArray(before) !== Array.isArray(after)) {
		return same(before, after) ? [] : [{ path, before, after }];
	}
	if (Array.isArray(after)) return listChanges(before, after, path);
	const old = new Map(Object.entries(before)), now = new Map(Object.entries(after));
	return [...new Set([...now.keys(), ...old.keys()])].flatMap((name) => changes(old.get(name), now.get(name), fieldPath(path, name)));
}

function fieldPath(path, name) {
	if (!/^\w+$/.test(name)) return `${path}[${JSON.stringify(name)}]`;
	return path ? `${path}.${name}` : name;
}

// listChanges compares two arrays, ignoring their common prefix and suffix. Otherwise the removal of
// one element would appear as a change of all later ones.
function listChanges(before, after, path) {
	const shorter = Math.min(before.length, after.length);
	let head = 0, tail = 0;
	while (head < shorter && same(before[head], after[head])) head++;
	while (head + tail < shorter && same(before.at(-1 - tail), after.at(-1 - tail))) tail++;
	const old = before.slice(head, before.length - tail), now = after.slice(head, after.length - tail);
	return (old.length > now.length ? old : now).flatMap((_, i) => changes(old[i], now[i], `${path}[${head + i}]`));
}
