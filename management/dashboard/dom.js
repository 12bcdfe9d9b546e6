// Helpers for building and updating the DOM. A view returns new elements at each refresh, and patch
// applies only the differences, which preserves focus, selection, scrolling and transitions.

const handlers = ["onclick", "onchange", "onsubmit", "oninput"];

function make(element, props, children) {
	for (const [name, value] of Object.entries(props ?? {})) {
		if (value === undefined || value === null || value === false) continue;
		if (name === "key" || handlers.includes(name)) element[name] = value;
		else if (name === "style") for (const [property, v] of Object.entries(value)) element.style.setProperty(property, v);
		else element.setAttribute(name, value === true ? "" : value);
	}
	element.append(...flat(children));
	return element;
}

const flat = (children) => children.flat(Infinity).filter((c) => c !== undefined && c !== null && c !== false);

// h creates an HTML element. If props has a key, patch uses it to match the element across refreshes,
// even when its siblings change.
export const h = (tag, props, ...children) => make(document.createElement(tag), props, children);

// svg creates an SVG element.
export const svg = (tag, props, ...children) => make(document.createElementNS("http://www.w3.org/2000/svg", tag), props, children);

// patch updates parent's children to match the given children, reusing existing nodes where possible.
export function patch(parent, ...children) {
	const keyed = new Map();
	for (const child of parent.childNodes) if (child.key !== undefined) keyed.set(child.key, child);
	let at = parent.firstChild;
	for (const next of flat(children).map((c) => (c instanceof Node ? c : document.createTextNode(c)))) {
		const old = next.key !== undefined ? keyed.get(next.key) : at?.key === undefined ? at : null;
		if (!old || old.nodeName !== next.nodeName) {
			parent.insertBefore(next, at);
			continue;
		}
		if (old === at) at = at.nextSibling;
		else parent.insertBefore(old, at);
		update(old, next);
	}
	while (at) {
		const rest = at.nextSibling;
		at.remove();
		at = rest;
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
	patch(old, ...next.childNodes);
	if (old.nodeName === "SELECT" && old !== document.activeElement) old.value = next.value;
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
