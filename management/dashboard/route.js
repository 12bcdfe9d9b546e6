// The URL fragment holds the page and its query, such as #actors?node=10.0.0.1:2551.

// route returns the name and the query of the current URL.
export function route() {
	const [, name, query] = location.hash.match(/^#?([^?]*)\??(.*)$/);
	return { name, query: Object.fromEntries(new URLSearchParams(query)) };
}

// hrefOf returns the URL fragment of a page. It leaves out undefined and empty values of query.
export function hrefOf(name, query = {}) {
	const search = new URLSearchParams(Object.entries(query).filter(([, v]) => v !== undefined && v !== ""));
	return "#" + name + (search.size ? "?" + search : "");
}

// href returns the URL fragment of the current page, with change merged into its query.
export const href = (change) => hrefOf(route().name, { ...route().query, ...change });

// go merges change into the current page's query.
export function go(change) {
	location.hash = href(change);
}
