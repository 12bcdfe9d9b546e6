// Helpers for building and updating the DOM. A view returns new elements at each refresh, and patch
// applies only the differences, which preserves focus, selection, scrolling and transitions.

const handlers = ["onclick", "onchange", "onsubmit", "oninput"];
const fields = ["INPUT", "SELECT"];

function make(element, props, children) {
	for (const [name, value] of Object.entries(props ?? {})) {
		if (value === undefined || value === null || value === false) continue;
		if (name === "key" || handlers.includes(name)) element[name] = value;
		else if (name === "style") for (const [property, v] of Object.entries(value)) element.style.setProperty(property, v);
		else element.setAttribute(name, value === true ? "" : value);
	}
	element.append(...flat(children));
	if (fields.includes(element.nodeName)) element.intended = element.value;
	return element;
}

// flat returns the nodes among children, which may be nested in arrays. Each node records its
// position. A child that is false or null counts too, so the positions of the other children don't
// change when a notice appears or disappears.
const flat = (children, above = "") => children.flatMap((child, i) => {
	if (child === undefined || child === null || child === false) return [];
	if (Array.isArray(child)) return flat(child, `${above}${i}.`);
	return Object.assign(child instanceof Node ? child : document.createTextNode(child), { position: above + i });
});

// h creates an HTML element. If props has a key, patch uses it to match the element across refreshes,
// even when its position changes.
export const h = (tag, props, ...children) => make(document.createElement(tag), props, children);

// svg creates an SVG element.
export const svg = (tag, props, ...children) => make(document.createElementNS("http://www.w3.org/2000/svg", tag), props, children);

// patch updates parent's children to match the given children, reusing existing nodes where possible.
export const patch = (parent, ...children) => reconcile(parent, flat(children));

const identity = (node) => `${node.nodeName} ${node.key === undefined ? `at ${node.position}` : `key ${node.key}`}`;

function reconcile(parent, wanted) {
	const existing = Map.groupBy(parent.childNodes, identity);
	const pairs = wanted.map((next) => [existing.get(identity(next))?.shift(), next]);
	// Removals come first, so that the remaining nodes needn't move, which would cost them the focus.
	for (const unused of [...existing.values()].flat()) unused.remove();
	let at = parent.firstChild;
	for (const [old, next] of pairs) {
		if (old && old === at) at = at.nextSibling;
		else parent.insertBefore(old ?? next, at);
		if (old) update(old, next);
	}
}

function update(old, next) {
	if (old.nodeType !== Node.ELEMENT_NODE) {
		if (old.data !== next.data) old.data = next.data;
		return;
	}
	for (const name of handlers) old[name] = next[name];
	if (old.style.cssText !== next.style.cssText) old.style.cssText = next.style.cssText;
	for (const { name } of [...old.attributes]) if (name !== "style" && !next.hasAttribute(name)) old.removeAttribute(name);
	for (const { name, value } of next.attributes) if (name !== "style" && old.getAttribute(name) !== value) old.setAttribute(name, value);
	reconcile(old, [...next.childNodes]);
	if (fields.includes(old.nodeName)) updateValue(old, next.intended);
}

// updateValue keeps what the user has entered in a field, unless the view now intends another value,
// as after Back. A selector that acts at once holds no such input, except while it is in use.
function updateValue(field, intended) {
	const isStale = field.intended !== intended || (field.onchange && field !== document.activeElement);
	if (isStale && field.value !== intended) field.value = intended;
	field.intended = intended;
}

// table creates a table. Each column has a head, a function cell that renders a row's value, and
// optionally the class "n" for numbers. On narrow screens each row is shown as a card, unless kind is
// "plain". The ARIA roles are explicit, because browsers drop the implicit ones when CSS changes a
// table's display property.
export function table(name, columns, rows, empty = "Nothing", kind) {
	if (rows.length === 0) return h("p", { class: "soft" }, empty);
	return h("table", { role: "table", "aria-label": name, class: kind },
		h("thead", { role: "rowgroup" }, h("tr", { role: "row" }, columns.map((c) => h("th", { role: "columnheader", scope: "col", class: c.class }, c.head)))),
		h("tbody", { role: "rowgroup" }, rows.map((row) => h("tr", { role: "row", key: row.key, class: row.class },
			columns.map((c) => h("td", { role: "cell", class: c.class, "data-head": c.head }, c.cell(row)))))));
}

// mark returns a small status icon. Each kind has its own shape, so that the meaning doesn't depend
// on colour. Always follow the icon with text.
export function mark(kind) {
	const shape = {
		good: () => svg("circle", { cx: 6, cy: 6, r: 4 }),
		moving: () => [svg("circle", { cx: 6, cy: 6, r: 3.5, class: "hollow" }), svg("path", { d: "M6 2.5a3.5 3.5 0 0 1 0 7z" })],
		warn: () => svg("path", { d: "M6 1 11.5 11H.5z" }),
		bad: () => svg("path", { d: "m2.5 2.5 7 7m0-7-7 7", class: "stroke" }),
		gone: () => svg("circle", { cx: 6, cy: 6, r: 3.5, class: "hollow" }),
	}[kind];
	return svg("svg", { class: "mark " + kind, viewBox: "0 0 12 12", "aria-hidden": "true" }, shape());
}

// line draws a sparkline of values, which are ordered oldest first.
export function line(values) {
	if (values.length < 2) return svg("svg", { class: "line", "aria-hidden": "true" });
	const max = Math.max(...values, 1e-9);
	const points = values.map((v, i) => `${((i / (values.length - 1)) * 100).toFixed(1)},${(23 - (v / max) * 21).toFixed(1)}`);
	return svg("svg", { class: "line", viewBox: "0 0 100 24", preserveAspectRatio: "none", "aria-hidden": "true" },
		svg("path", { class: "area", d: `M0,24L${points.join("L")}L100,24z` }), svg("polyline", { points: points.join(" ") }));
}

// stated renders a status icon with its text.
export const stated = (kind, ...text) => h("span", { class: "state" }, mark(kind), h("span", {}, text));
