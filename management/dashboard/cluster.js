// What the dashboard knows about the cluster: its members, and their management servers.

import { get, getMembers } from "./api.js";
import { address, shortener } from "./format.js";

// loadCluster fetches the membership, and returns the cluster object that the pages use.
export async function loadCluster(signal) {
	const body = await getMembers(signal);
	const members = body.members.map((m) => ({ ...m, address: address(m.node) }));
	const nodes = [...new Set([...members.map((m) => m.address), address(body.selfNode)])]; // this node may not be a member
	const unreachable = new Map(body.unreachable.map((u) => [address(u.node), u.observedBy.map(address)]));
	return {
		name: body.selfNode.match(/([^/]*)@/)[1],
		self: address(body.selfNode), leader: address(body.leader ?? ""), oldest: address(body.oldest ?? ""),
		oldestPerRole: Object.fromEntries(Object.entries(body.oldestPerRole).map(([role, node]) => [role, address(node)])),
		isMember: members.some((m) => m.address === address(body.selfNode) && !["Down", "Removed"].includes(m.status)),
		members, nodes, unreachable, short: shortener(nodes),
		inOtherZones: (body.otherZones ?? []).flatMap((z) => z.members.map((m) => address(m.node))),
	};
}

// isGone reports whether node is known to be no member of any zone. A node outside the cluster can't tell.
export const isGone = (cluster, node) => cluster.isMember && !cluster.nodes.includes(node) && !cluster.inOtherZones.includes(node);

// servers maps each member's address to its management server, as far as that is known. The map is
// filled while the node works, because it is needed when the node no longer answers.
export const servers = new Map();

const retryAfter = 30000; // ms after which members that didn't answer are asked again
let learnt = { members: "" };

// learnServers updates servers if the members have changed, and then calls changed.
export async function learnServers(cluster, changed, signal) {
	const members = cluster.members.map((m) => m.nodeUid + m.status).join();
	if (learnt.isLoading || (learnt.members === members && Date.now() < learnt.until)) return;
	learnt = { isLoading: true };
	const answer = await get("api/v1/servers", {}, signal).catch(() => null); // the page's own requests report a failure
	learnt = { members, until: !answer ? 0 : answer.unasked.length > 0 ? Date.now() + retryAfter : Infinity };
	if (!answer) return;
	for (const node of servers.keys()) if (isGone(cluster, node)) servers.delete(node);
	for (const server of answer.servers) servers.set(server.node, server);
	changed();
}

// dashboardOf returns the URL of another member's dashboard, or "" if the browser can't open one.
export function dashboardOf(cluster, node) {
	const { url, local } = servers.get(node) ?? {};
	if (url) return local || !/^https?:/.test(url) ? "" : url;
	// This node may be served by its program's own HTTP server, whose address Troupe doesn't know.
	// Other machines then probably serve the dashboard in the same place.
	const host = (a) => a.slice(0, a.lastIndexOf(":"));
	if (host(node) === host(cluster.self) || (servers.has(node) && servers.get(cluster.self)?.url)) return "";
	const same = new URL(location.pathname, location.origin);
	same.hostname = host(node);
	return same.href;
}
